// Floods a real member that runs in a memory cgroup. After each flood, the member must be alive and serve a
// write and a read, and every error that the flood got must be one that clients retry. It needs root.
//
//   npm run suite memory -- [--limit-mib 256] [--seconds 8] [--only largePuts,largeLists] [--etcd FILE]
//                           [--haproxy]

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Endpoint, Ports } from "../../../tools/bench/endpoints.mjs";
import { MemoryCgroup } from "./cgroup.mjs";
import { Floods } from "./floods.mjs";
import { startHaproxy } from "./haproxy.mjs";

const MIB = 1024 * 1024;
const FLOODS = [
  "largePuts",
  "largestPuts",
  "jsonPuts",
  "largeLists",
  "slowWatchers",
  "manyConnections",
  "largeCampaigns",
  "manyLocks",
  "keptValues",
  "largeResponses",
];

const { values: options } = parseArgs({
  options: {
    "limit-mib": { type: "string", default: "256" },
    seconds: { type: "string", default: "8" },
    haproxy: { type: "boolean", default: false },
    only: { type: "string", default: FLOODS.join() },
    etcd: { type: "string", default: fileURLToPath(new URL("../../../bin/etcd", import.meta.url)) },
  },
});
const names = options.only.split(",");
if (!names.every((name) => FLOODS.includes(name))) throw new Error(`--only takes ${FLOODS.join(", ")}`);
if (process.getuid() !== 0) throw new Error("this test creates a cgroup, so it must run as root");

let isInterrupted = false;
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => (isInterrupted = true));

let hasFailed = false;
for (const name of names) {
  const directory = mkdtempSync(join(tmpdir(), "etcd-memory-"));
  const cgroup = new MemoryCgroup(Number(options["limit-mib"]) * MIB);
  const member = new Endpoint("member", [...cgroup.enter, options.etcd]);
  let proxy;
  try {
    await member.create(directory, new Ports());
    if (options.haproxy) proxy = await startHaproxy(directory, member.port, name !== "jsonPuts");
    if (!(await survives(name, member, cgroup, (proxy ?? member).port))) hasFailed = true;
  } finally {
    await proxy?.stop();
    await member.stop("SIGKILL");
    await cgroup.remove();
    rmSync(directory, { recursive: true });
  }
  if (isInterrupted) break;
}
process.exit(hasFailed || isInterrupted ? 1 : 0);

/** Runs one flood, prints its outcome, and returns whether the member has passed. */
async function survives(name, member, cgroup, port) {
  const endMs = performance.now() + Number(options.seconds) * 1000;
  const isOver = () => isInterrupted || member.child === undefined || performance.now() > endMs;
  const floods = new Floods(port, isOver);
  floods[name]().catch((error) => isOver() || floods.unexpected.add(error.message));
  let peakBytes = 0;
  for (; !isOver(); await sleep(10)) peakBytes = Math.max(peakBytes, cgroup.anonymousBytes);
  floods.close();
  const faults = [...floods.unexpected];
  const fault = member.child === undefined ? "the member has exited" : await faultOf(member);
  if (fault !== undefined) faults.push(fault);
  if (floods.served === 0) faults.push("no call of the flood was served");
  if (cgroup.oomKills > 0) faults.push("OOM kill");
  const counts = `${floods.served} calls served, ${floods.failedAttempts} attempts failed`;
  const verdict = faults.length === 0 ? "ok" : `FAILED (${faults.join("; ")})`;
  console.log(`${name}: ${verdict}; ${counts}; at most ${Math.round(peakBytes / MIB)} MiB anonymous memory`);
  return faults.length === 0;
}

/** Returns why the member cannot serve a write and a read, or undefined if it can. */
async function faultOf(member) {
  const checks = new Floods(member.port, () => false);
  try {
    const { kv } = checks.client();
    await kv.put("check", "alive");
    return (await kv.get("check")).count === 1 ? undefined : "a write was lost";
  } catch (error) {
    return error.message;
  } finally {
    checks.close();
  }
}
