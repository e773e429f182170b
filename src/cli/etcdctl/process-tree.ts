// Stops a command together with the processes that it has started. A process group would do that too, but Node
// creates one only along with a new session, which would take the terminal away from the command.

import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { errorCode } from "#base";

/** How long the processes have to exit after SIGTERM. */
const GRACE_MS = 5000;
const POLL_MS = 50;

/** Sends SIGTERM, and SIGKILL to those that outlast the grace period. Only Linux shows the descendants. */
export async function stopProcessTree(root: number): Promise<void> {
  const deadline = performance.now() + GRACE_MS;
  let running = withDescendants([root]);
  for (const pid of running) send(pid, "SIGTERM");
  while (running.length > 0 && performance.now() < deadline) {
    await delay(POLL_MS);
    running = withDescendants(running);
  }
  for (const pid of running) send(pid, "SIGKILL");
}

/** Returns those of these processes and their descendants that still run, each before its children. */
function withDescendants(pids: readonly number[]): number[] {
  if (process.platform !== "linux") return pids.filter((pid) => send(pid, 0));
  const parents = parentsOfRunning();
  const found = new Set(pids.filter((pid) => parents.has(pid)));
  for (const pid of found) for (const [child, parent] of parents) if (parent === pid) found.add(child);
  return [...found];
}

function parentsOfRunning(): Map<number, number> {
  const parents = new Map<number, number>();
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    // The state and the parent follow the name, which may contain any character.
    const [, state, parent] =
      /^.*\) (\S) (\d+)/s.exec(unlessGone(() => readFileSync(`/proc/${pid}/stat`, "latin1")) ?? "") ?? [];
    if (parent !== undefined && state !== "Z") parents.set(Number(pid), Number(parent));
  }
  return parents;
}

function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  return unlessGone(() => process.kill(pid, signal)) ?? false;
}

/** Returns undefined if the process has exited, or belongs to another user. */
function unlessGone<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (["ENOENT", "ESRCH", "EPERM", "EACCES"].includes(errorCode(error) ?? "")) return undefined;
    throw error;
  }
}
