// One flood of a new member in a memory cgroup. Afterwards, the member must be alive and serve a write and a read,
// and every error that the flood got must be one that clients retry.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Endpoint, Ports } from "../../../tools/bench/endpoints.mjs";
import { MemoryCgroup } from "./cgroup.mjs";
import { Floods } from "./floods.mjs";
import { startHaproxy } from "./haproxy.mjs";

/**
 * @typedef {object} Trial
 * @property {string} name
 * @property {string} [flood] the method of Floods, if it is not the name
 * @property {number} limitBytes
 * @property {number} seconds how long the flood lasts at least
 * @property {number} [served] how many of its calls must be served before it ends
 * @property {number} [scale] as in Floods
 * @property {string[]} command starts the member, inside the cgroup
 * @property {boolean} [hasProxy] whether the flood goes through HAProxy
 * @property {AbortSignal} [signal]
 */

export const ETCD = join(import.meta.dirname, "../../../bin/etcd");
/** A flood fails if it has not reached its goal after this many times its seconds. */
const PATIENCE = 20;
const SAMPLE_MS = 10;
/** A leak is stopped at 78 % of the limit, and garbage adds to that for a moment. Its rejections must add nothing. */
const LEAK_FILL_MAX = 0.94;
const LEAK_LINES_MAX = 5;

/** Prints the outcome, and returns whether the member has passed. @param {Trial} trial @returns {Promise<boolean>} */
export async function survives(trial) {
  const directory = mkdtempSync(join(tmpdir(), "etcd-memory-"));
  const cgroup = new MemoryCgroup(trial.limitBytes);
  const member = new Endpoint("member", [...cgroup.enter, ...trial.command]);
  let proxy;
  try {
    await member.create(directory, new Ports());
    if (trial.hasProxy) proxy = await startHaproxy(directory, member.port, trial.name !== "jsonPuts");
    return await judge(trial, member, cgroup, (proxy ?? member).port);
  } finally {
    await proxy?.stop();
    await member.stop("SIGKILL");
    await cgroup.remove();
    rmSync(directory, { recursive: true });
  }
}

/** @param {Trial} trial @param {Endpoint} member @param {MemoryCgroup} cgroup @param {number} port */
async function judge(trial, member, cgroup, port) {
  const { name, flood = name, seconds, served = 1 } = trial;
  const beganMs = performance.now();
  const isPast = (times) => performance.now() - beganMs > times * seconds * 1000;
  const lacks = () => floods.awaited ?? (floods.served < served ? `${served} served calls` : undefined);
  let hasEnded = false;
  const floods = new Floods(port, () => hasEnded || member.child === undefined, trial.scale);
  floods[flood]().catch((error) => {
    if (!floods.isOver())
      floods.unexpected.add([error.message, error.cause?.message].filter(Boolean).join(": "));
  });
  const peak = { anonymous: 0, sockets: 0 };
  for (; !floods.isOver(); await sleep(SAMPLE_MS)) {
    peak.anonymous = Math.max(peak.anonymous, cgroup.anonymousBytes);
    peak.sockets = Math.max(peak.sockets, cgroup.socketBytes);
    hasEnded =
      trial.signal?.aborted || isPast(lacks() === undefined || floods.unexpected.size > 0 ? 1 : PATIENCE);
  }
  floods.close();
  const faults = [...floods.unexpected];
  const { ioThreadsFault } = member.member.runs[0];
  if (ioThreadsFault !== undefined) faults.push(`the member ${ioThreadsFault}`);
  const fault = member.child === undefined ? "the member has exited" : await faultOf(member);
  if (fault !== undefined) faults.push(fault);
  if (lacks() !== undefined) faults.push(`the flood has not got ${lacks()}`);
  if (cgroup.oomKills > 0) faults.push("OOM kill");
  if (flood.startsWith("leaked")) faults.push(...leakFaults(peak.anonymous / trial.limitBytes, member));
  const counts = `${floods.served} calls served, ${floods.failedAttempts} attempts failed`;
  const verdict = faults.length === 0 ? "ok" : `FAILED (${faults.join("; ")})`;
  const sockets = peak.sockets > 0 ? ` and ${mib(peak.sockets)} of socket buffers` : "";
  console.log(`${name}: ${verdict}; ${counts}; at most ${mib(peak.anonymous)} anonymous memory${sockets}`);
  return faults.length === 0;
}

/** @param {number} fill the peak, as a part of the limit @param {Endpoint} member @returns {string[]} */
function leakFaults(fill, member) {
  const lines = readFileSync(member.logFile, "utf8").split("limited a client").length - 1;
  return [
    fill > LEAK_FILL_MAX && "the rejections have taken memory",
    (lines === 0 || lines > LEAK_LINES_MAX) && `${lines} log lines name the leak`,
  ].filter(Boolean);
}

/** @param {number} bytes */
function mib(bytes) {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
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
