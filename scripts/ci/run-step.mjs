// Runs the command of one step in a process group of its own, with its output in a file, and measures it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { text } from "node:stream/consumers";

/**
 * @typedef {object} Result
 * @property {string} [failure] why the step failed
 * @property {number} wallSeconds
 * @property {number} cpuSeconds of the processes whose parents have waited for them
 */

/** The time in which a step can unmount and thaw its file systems before it is killed. */
const GRACE_MS = 10_000;
/** The command does not inherit descriptor 3, so a process that it leaves behind cannot keep the pipe open. */
const TIMED = 'bash -eo pipefail -c "$0" 3>&-; code=$?; LC_ALL=C; times >&3; exit $code';
/** Linux shares the CPU between sessions first, so `nice` alone would have no effect. See sched(7). */
const NICE = "[ -w /proc/self/autogroup ] && echo 19 >/proc/self/autogroup; nice -n 19 ";

/**
 * @param {{ command: string, cores: number }} step without cores, it runs at the lowest priority
 * @param {string} logPath
 * @param {AbortSignal} signal ends the step, which then fails with the signal's reason
 * @returns {Promise<Result>}
 */
export async function runStep({ command, cores }, logPath, signal) {
  const start = performance.now();
  const log = openSync(logPath, "w");
  const script = `trap : TERM; ${cores === 0 ? NICE : ""}${TIMED}`;
  const child = spawn("bash", ["-c", script, command], {
    detached: true,
    stdio: ["ignore", log, log, "pipe"],
  });
  closeSync(log);
  let killer;
  const abort = () => {
    signalGroup(child.pid, "SIGTERM");
    killer = setTimeout(signalGroup, GRACE_MS, child.pid, "SIGKILL");
  };
  signal.addEventListener("abort", abort);
  const [times, [code, endedBy]] = await Promise.all([text(child.stdio[3]), once(child, "close")]);
  signal.removeEventListener("abort", abort);
  clearTimeout(killer);
  // Members that a failed test has left behind would slow down the following steps.
  signalGroup(child.pid, "SIGKILL");

  const wallSeconds = (performance.now() - start) / 1000;
  const cpuSeconds = [...times.matchAll(/(\d+)m([\d.]+)s/g)].reduce((sum, [, m, s]) => sum + 60 * m + +s, 0);
  if (signal.aborted) return { wallSeconds, cpuSeconds, failure: String(signal.reason) };
  return { wallSeconds, cpuSeconds, failure: code === 0 ? undefined : `exited with ${endedBy ?? code}` };
}

/**
 * @param {number} leader
 * @param {NodeJS.Signals} signal
 */
function signalGroup(leader, signal) {
  try {
    process.kill(-leader, signal);
  } catch (error) {
    // The group has no process left. macOS reports EPERM if it has only zombies.
    if (error.code !== "ESRCH" && error.code !== "EPERM") throw error;
  }
}
