// Logs a WAL write or a database commit that is still pending. The latency histograms and the "slow
// fdatasync" warning only learn of an operation when it ends, which on a hung disk is never.

import type { Logger } from "#base";
import type { Replica } from "#replica";
import type { BackgroundTask } from "./background-task.js";

/** A pending operation is first reported at this age, and again each time its age has doubled. */
const FIRST_REPORT_MS = 1000;

export function reportStalls({ committer, driver }: Replica, logger: Logger): BackgroundTask {
  const reporter = (message: string, queue: { readonly pendingMs: number }): (() => void) => {
    let dueAtMs = FIRST_REPORT_MS;
    return () => {
      const { pendingMs } = queue;
      if (pendingMs < FIRST_REPORT_MS) dueAtMs = FIRST_REPORT_MS;
      if (pendingMs < dueAtMs) return;
      dueAtMs = 2 * pendingMs;
      logger.warn(message, { pending: `${Math.round(pendingMs)}ms`, "backlog-bytes": driver.backlog.bytes });
    };
  };
  const reportWal = reporter("a WAL write is still pending; the disk is slow or hung", driver.appends);
  const reportDatabase = reporter("a database commit is still pending; the disk is slow or hung", committer);
  return {
    onTick: () => {
      reportWal();
      reportDatabase();
    },
  };
}
