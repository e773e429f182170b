#!/usr/bin/env node
// Measures how long a cluster of three accepts no writes after its leader is terminated, and whether calls
// fail during a rolling restart.
//
// An outage lasts from the signal until a surviving member acknowledges a put that was sent after it. Such
// puts are sent every 20 ms.

import { mkdtempSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Client } from "../../dist/client/index.js";
import { Ports } from "./endpoints.mjs";
import { Members } from "./members.mjs";
import { PUT, putRequest } from "./messages.mjs";
import { median, percentile } from "./report.mjs";

const USAGE = `usage: node tools/bench/outage.mjs [options]

  --kills N     ends of the leader by each signal (default 50)
  --signals A,B (default SIGKILL,SIGTERM)
  --restarts N  rounds in which every member is restarted under load (default 3)
  --reference   measure the Go etcd instead of ours`;

const PUT_EVERY_MS = 20;
const SETTLE_MS = 1500;
const OUTAGE_MS_MAX = 60_000;
const WRITERS = 8;

const { values } = parseArgs({
  options: {
    kills: { type: "string", default: "50" },
    signals: { type: "string", default: "SIGKILL,SIGTERM" },
    restarts: { type: "string", default: "3" },
    reference: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}

const directory = mkdtempSync(join(tmpdir(), "bench-outage-"));
const members = new Members("outage", command());
process.once("exit", () => members.kill());
try {
  await members.start(3, directory, new Ports());
  for (const signal of values.signals.split(",")) await measureOutages(signal, Number(values.kills));
  await restartAll(Number(values.restarts));
} finally {
  await members.stop();
  rmSync(directory, { recursive: true, force: true });
}

function command() {
  if (!values.reference) return [process.execPath, resolve(import.meta.dirname, "../../bin/etcd")];
  const cache = join(homedir(), ".cache/reference-etcd/usr/bin");
  return [join(process.env.REFERENCE_ETCD_BIN ?? cache, "etcd")];
}

async function measureOutages(signal, count) {
  const outages = [];
  for (let i = 0; i < count; i++) {
    await sleep(SETTLE_MS);
    const leader = await members.leader();
    const left = await Promise.all(members.all.filter((one) => one !== leader).map((one) => one.dial()));
    const stopped = new Promise((done) => leader.child.once("exit", done));
    leader.signal(signal);
    outages.push(await firstWrite(left));
    for (const client of left) client.close();
    await stopped;
    await leader.start();
  }
  outages.sort((a, b) => a - b);
  if (count > 0)
    console.log(
      `write outage at ${signal} of the leader, ${count} times: median ${Math.round(median(outages))} ms, ` +
        `p99 ${Math.round(percentile(outages, 0.99))} ms, longest ${outages.slice(-5).map(Math.round).join(", ")} ms`,
    );
}

/** Milliseconds until one of these members acknowledges a put that is sent from now on. */
async function firstWrite(clients) {
  const began = performance.now();
  let outage;
  while (outage === undefined) {
    if (performance.now() - began > OUTAGE_MS_MAX) throw new Error("the cluster takes no writes any more");
    for (const client of clients)
      client.unary(PUT, putRequest(Buffer.from("outage"), Buffer.from("x"))).then(
        () => {
          outage ??= performance.now() - began;
        },
        () => {}, // sent to the old leader and lost: one of the next ones counts
      );
    await sleep(PUT_EVERY_MS);
  }
  return outage;
}

/** Restarts one member after another while clients write. Each failed call is retried until it succeeds. */
async function restartAll(rounds) {
  if (rounds === 0) return;
  const client = new Client({ endpoints: members.endpoints });
  const figures = { calls: 0, repeated: 0, longestMs: 0 };
  let isOver = false;
  const writers = Array.from({ length: WRITERS }, async (_, writer) => {
    while (!isOver) await putUntilDone(client, `writer${writer}`, figures);
  });
  for (let round = 0; round < rounds; round++)
    for (const member of members.all) {
      await member.stop();
      await member.start();
      await sleep(SETTLE_MS);
    }
  isOver = true;
  await Promise.all(writers);
  client.close();
  const { calls, repeated, longestMs } = figures;
  console.log(
    `${rounds} rolling restarts: ${calls} puts, ${repeated} attempts failed and were repeated, ` +
      `longest ${Math.round(longestMs)} ms`,
  );
}

async function putUntilDone(client, key, figures) {
  const began = performance.now();
  for (;;) {
    try {
      await client.kv.put(key, "x");
      break;
    } catch (error) {
      figures.repeated++;
      console.log(`${key}: ${error.message}`);
      await sleep(PUT_EVERY_MS);
    }
  }
  figures.calls++;
  figures.longestMs = Math.max(figures.longestMs, performance.now() - began);
}
