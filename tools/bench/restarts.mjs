// Measures the duration of a restart, and the memory use after it. The scale section uses this. It is also a
// section of its own, whose keys are loaded interleaved over many prefixes, as by an application that writes
// objects of many kinds in turn.

import { setTimeout as sleep } from "node:timers/promises";
import { memory } from "./endpoints.mjs";
import { interleaved, numberedPut, PREFIXES, putMany } from "./keys.mjs";
import { MEBIBYTE, median } from "./report.mjs";
import { MEMORY_TARGET, RESTART_TARGET } from "./targets.mjs";

const ROUNDS = 3;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureRestarts(pair, report, { keys, settleMs }) {
  report.begin(`Restarts: ${keys} keys, loaded interleaved over ${PREFIXES} prefixes`);
  await pair.each((endpoint) => putMany(endpoint, keys, (i) => numberedPut(interleaved(i, keys), "l")));
  await restarted(pair, report, settleMs);
}

export async function restarted(pair, report, settleMs) {
  if (!pair.both.every((endpoint) => endpoint.owned)) {
    console.log("a given endpoint is not restarted: no figures of a restart");
    return;
  }
  const ours = [];
  const other = [];
  for (let round = 0; round < ROUNDS; round++) {
    const times = await pair.each(async (endpoint) => {
      await endpoint.stop();
      return endpoint.start();
    });
    ours.push(times[0]);
    other.push(times[1]);
  }
  report.add({
    name: "restart, to the first get",
    unit: "ms",
    better: "lower",
    ours: median(ours),
    other: median(other),
    target: RESTART_TARGET,
    raw: { ours, other },
  });
  await settled(pair, report, settleMs, "after a restart");
}

/** Measures the memory after an idle period. */
export async function settled(pair, report, settleMs, when) {
  await sleep(settleMs);
  const [ours, other] = [memory(pair.ours.pid), memory(pair.other.pid)];
  const row = (name, field, target) =>
    report.add({
      name: `${name} ${when}`,
      unit: "MiB",
      better: "lower",
      ours: ours[field] / MEBIBYTE,
      other: other[field] / MEBIBYTE,
      target,
    });
  row("resident memory", "rss", MEMORY_TARGET);
  row("of it not mapped files", "anonymous", undefined);
}
