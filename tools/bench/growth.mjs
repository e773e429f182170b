#!/usr/bin/env node
// Checks that a member's costs grow no faster than its number of keys. It loads an etcd-ts member with a
// tenth of the keys and measures it, and then loads the rest and measures it again.

import { mkdtempSync, rmSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Endpoint, memory, Ports } from "./endpoints.mjs";
import { ALL_KEYS, numberedPut, putMany, shuffled } from "./keys.mjs";
import { prefixEnd, RANGE, rangeRequest } from "./messages.mjs";
import { MEBIBYTE, median } from "./report.mjs";

const USAGE = `usage: node tools/bench/growth.mjs [options]

  --keys N   how many keys in the end (default 10000000)
  --dir DIR  where the member's data goes (default .)`;

const QUIET_MS = 10_000;
const COUNTS = 5;
const RESTARTS = 3;

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "10000000" },
    dir: { type: "string", default: "." },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}

const keys = Number(values.keys);
const directory = mkdtempSync(join(values.dir, "bench-growth-"));
const member = new Endpoint("ours", [process.execPath, resolve(import.meta.dirname, "../../bin/etcd")]);
process.once("exit", () => member.kill());
try {
  await member.create(directory, new Ports());
  await measure(0, keys / 10);
  await measure(keys / 10, keys);
} finally {
  await member.stop();
  rmSync(directory, { recursive: true, force: true });
}

/** Puts the keys [from, to) in shuffled order, and then prints the member's costs. */
async function measure(from, to) {
  const seconds = await putMany(member, to - from, (i) => numberedPut(from + shuffled(i, to - from), "l"));
  await sleep(QUIET_MS);
  const loaded = memory(member.pid).rss;
  const count = median(await times(COUNTS, counted));
  const restart = median(await times(RESTARTS, restarted));
  await sleep(QUIET_MS);
  const mebibytes = (bytes) => `${(bytes / MEBIBYTE).toFixed(0)} MiB`;
  console.log(
    `${to} keys: ${((to - from) / seconds).toFixed(0)} puts/s, ${mebibytes(loaded)} after loading and ` +
      `${mebibytes(memory(member.pid).rss)} after a restart, all counted in ${count.toFixed(1)} ms, restart in ${restart.toFixed(0)} ms, ` +
      `database of ${mebibytes(statSync(join(member.dataDir, "member/snap/db")).size)}`,
  );
}

async function times(count, one) {
  const results = [];
  for (let i = 0; i < count; i++) results.push(await one());
  return results;
}

async function counted() {
  const client = await member.dial();
  const began = performance.now();
  await client.unary(RANGE, rangeRequest(ALL_KEYS, { end: prefixEnd(ALL_KEYS), countOnly: true }));
  client.close();
  return performance.now() - began;
}

async function restarted() {
  await member.stop();
  return member.start();
}
