// The benchmark's lists section measures ranges with large responses, like the lists of a Kubernetes API
// server. A list has 100 keys with values of 50 KB. It also measures the latency of watch events while ten
// clients read lists.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { putMany } from "./keys.mjs";
import { bodyFile, h2load } from "./load.mjs";
import { prefixEnd, putRequest, RANGE, rangeRequest } from "./messages.mjs";
import { median, percentile } from "./report.mjs";
import { atMost, LIST_TARGET, NO_WORSE } from "./targets.mjs";
import { WatchedPuts } from "./watched-puts.mjs";

const KEYS = 100;
const VALUE_BYTES = 50_000;
const ALL = Buffer.from("list/");
/** Name, connections, concurrent lists per connection, total number of lists. */
const LOADS = [
  ["10 clients", 10, 1, 600],
  ["600 lists at once", 60, 10, 600],
];
const WATCHED_PUTS_PER_SECOND = 50;
const WATCH_DELAY_MS_MAX = 60;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureLists(pair, report, { rounds, loadShare }) {
  report.begin(`Lists: ${KEYS} keys of ${VALUE_BYTES / 1000} KB`);
  const directory = mkdtempSync(join(tmpdir(), "bench-lists-"));
  try {
    const value = Buffer.alloc(VALUE_BYTES, "l");
    const key = (i) => Buffer.concat([ALL, Buffer.from(String(i).padStart(3, "0"))]);
    await pair.each((endpoint) => putMany(endpoint, KEYS, (i) => putRequest(key(i), value), 10));
    const body = bodyFile(join(directory, "range"), rangeRequest(ALL, { end: prefixEnd(ALL) }));
    const load = (endpoint, [, connections, streams, lists]) =>
      h2load(
        endpoint,
        RANGE,
        connections,
        streams,
        Math.ceil(lists * loadShare),
        body,
        join(directory, "log"),
      );
    for (const shape of LOADS) {
      const results = [];
      // The first round only warms up the JIT compiler.
      for (let round = 0; round <= rounds; round++) {
        const result = await pair.each((endpoint) => load(endpoint, shape));
        if (round > 0) results.push(result);
      }
      addLoad(report, shape[0], results);
    }
    const delays = [];
    for (let round = 0; round < rounds; round++)
      delays.push(await pair.each((endpoint) => delayBeside(endpoint, () => load(endpoint, LOADS[0]))));
    addDelay(report, delays);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function addLoad(report, name, results) {
  const row = (label, unit, better, field, target) =>
    report.addMedian({ name: `${name}: ${label}`, unit, better, target }, results, field);
  row("rate", "lists/s", "higher", "rate", LIST_TARGET);
  row("CPU time", "us/list", "lower", "cpu", NO_WORSE);
}

/** The 99th percentile of the time from a put to its event while `work` runs, in ms. */
async function delayBeside(endpoint, work) {
  const puts = await WatchedPuts.start(endpoint, WATCHED_PUTS_PER_SECOND);
  await work();
  return percentile(await puts.stop(), 0.99);
}

function addDelay(report, delays) {
  report.add({
    name: "put to watch event beside 10 clients: p99",
    unit: "ms",
    better: "lower",
    ours: median(delays.map(([ours]) => ours)),
    other: median(delays.map(([, other]) => other)),
    target: atMost(WATCH_DELAY_MS_MAX, "ms"),
    raw: delays,
  });
}
