// The processes that descend from this one. Only Linux shows them; elsewhere, the tree consists of the command alone.

import type { ChildProcess } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { errorCode, ifReadable } from "#base";
import { callLibc } from "#storage";

const IS_LINUX = process.platform === "linux";
const PR_SET_CHILD_SUBREAPER = 36;
const WNOHANG = 1;

export interface Descendant {
  readonly pid: number;
  /** Whether it has left our process group, so that the signals for that group do not reach it. */
  readonly isInOtherGroup: boolean;
}

export class ProcessTree {
  command: ChildProcess | undefined;
  /** The start time of each process that has been listed, by pid. A later process with the same pid has another one. */
  private readonly listed = new Map<number, string>();

  /** Makes this process the parent of every descendant whose own parent exits. */
  constructor() {
    if (!IS_LINUX) return;
    try {
      callLibc("prctl", PR_SET_CHILD_SUBREAPER, 1n, 0n, 0n, 0n);
    } catch (error) {
      // Without node:ffi, as in Bun and Deno, such a descendant stays in the tree only if it was listed before.
      if (errorCode(error) === "ENOSYS") return;
      throw error;
    }
    // Node waits only for the command. Any other child would stay a zombie, which scripts take for running.
    process.on("SIGCHLD", () => {
      for (const { pid, parent, isZombie } of allProcesses())
        if (isZombie && parent === process.pid && pid !== this.command?.pid)
          callLibc("waitpid", pid, 0n, WNOHANG);
    });
  }

  /**
   * Lists the processes, each before its children. It may miss a new one, but not the child from which that one
   * descends, because a child stays listed until this process has waited for it.
   * @param hasDaemons whether to include the orphans that are in another session, and their descendants
   */
  list(hasDaemons = true): Descendant[] {
    if (!IS_LINUX) {
      const { pid, exitCode, signalCode } = this.command ?? {};
      return pid !== undefined && exitCode === null && signalCode === null
        ? [{ pid, isInOtherGroup: false }]
        : [];
    }
    const all = allProcesses();
    const childrenOf = Map.groupBy(all, ({ parent }) => parent);
    const own = all.find(({ pid }) => pid === process.pid);
    // The new parent of an orphan may never wait for it.
    const known = all.filter(
      ({ pid, startTime, isZombie }) => this.listed.get(pid) === startTime && !isZombie,
    );
    const parents = new Set([process.pid, ...known.map(({ pid }) => pid)]);
    const orphans = known.filter(({ parent }) => !parents.has(parent));
    const found = [...(childrenOf.get(process.pid) ?? []), ...orphans].filter(
      ({ session }) => hasDaemons || session === own?.session,
    );
    for (const { pid, startTime } of found) {
      this.listed.set(pid, startTime);
      found.push(...(childrenOf.get(pid) ?? []));
    }
    return found.map(({ pid, group }) => ({ pid, isInOtherGroup: group !== own?.group }));
  }

  /** Returns the pids that this user may not signal. */
  signal(name: NodeJS.Signals, processes = this.list()): number[] {
    return processes.flatMap(({ pid }) => {
      try {
        process.kill(pid, name);
      } catch (error) {
        if (errorCode(error) === "EPERM") return pid;
        if (errorCode(error) !== "ESRCH") throw error;
      }
      return [];
    });
  }
}

interface Status {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly startTime: string;
  readonly isZombie: boolean;
}

function allProcesses(): Status[] {
  return readdirSync("/proc").flatMap((pid) => {
    const stat = /^\d+$/.test(pid) && ifReadable(() => readFileSync(`/proc/${pid}/stat`, "latin1"));
    if (!stat) return [];
    // These are the fields of proc_pid_stat(5) from the third on. The name before them may contain any character.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const [state, parent, group, session] = fields;
    return {
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      session: Number(session),
      startTime: fields[19],
      isZombie: state === "Z",
    };
  });
}
