// Proposes automatic compactions, on the leader only. The mode "revision" retains the newest N revisions. The
// mode "periodic" retains a span of time: it samples the current revision ten times per period (every six
// minutes for periods above an hour), and compacts to the revision that was current one period ago. The first
// compaction happens after a whole period, and later ones once per period or per hour, whichever is shorter.

import { formatDuration, type Timer } from "#base";
import type { Environment } from "#config";
import { ErrCompacted, Operation, type RpcError } from "#proto";
import type { Replica } from "#replica";
import type { Alarms } from "#state";
import type { Audited } from "../audit/audit-log.js";
import { type Proposer, proposeOwn } from "../own-requests.js";
import type { BackgroundTask } from "./background-task.js";

const HOUR_MS = 3_600_000;
const REVISION_INTERVAL_MS = 300_000;
/** Samples between two compactions. */
const STEPS = 10;

export function autoCompact(
  store: { readonly currentRevision: number },
  alarms: Pick<Alarms, "corrupt">,
  replica: Pick<Replica, "isLeader"> & Proposer,
  { auditLog, clock, config, logger }: Pick<Environment, "clock" | "config" | "logger"> & Audited,
): BackgroundTask {
  /** Mode periodic: milliseconds of history kept; mode revision: revisions kept. */
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = config;
  if (retention <= 0) return {};
  const isPeriodic = mode === "periodic";
  const intervalMs = isPeriodic ? Math.min(retention, HOUR_MS) / STEPS : REVISION_INTERVAL_MS;
  const stepsOfPeriod = Math.max(1, Math.floor(retention / intervalMs));
  /** The log fields and messages are etcd's. */
  const kept = isPeriodic
    ? { "compact-period": formatDuration(retention * 1e6) }
    : { "revision-compaction-retention": retention };
  /** Mode periodic: revisions of the kept span, oldest first. */
  const samples: number[] = [];
  /** Samples to take before the next compaction: those of a whole period at first. */
  let stepsLeft = stepsOfPeriod;
  let timer: Timer;
  let lastRevision = 0;
  let isUnderWay = false;

  /** Returns the revision to compact to now, or 0 for none. After a failure, the next step retries. */
  const target = (): number => {
    const { currentRevision } = store;
    if (!isPeriodic) return Math.max(0, currentRevision - retention);
    const [oldest] = samples;
    samples.push(currentRevision);
    if (samples.length > stepsOfPeriod + 1) samples.shift();
    if (stepsLeft > 0) stepsLeft--;
    return stepsLeft === 0 ? oldest : 0;
  };

  const compact = (revision: number): void => {
    isUnderWay = true;
    const began = clock.now();
    logger.info(`starting auto ${mode} compaction`, { revision, ...kept });
    proposeOwn(
      replica,
      Operation.Compaction,
      { revision: BigInt(revision) },
      (error: RpcError | undefined) => {
        isUnderWay = false;
        auditLog?.record("Compact", "auto-compaction", error, (line) => line.value("at_revision", revision));
        // ErrCompacted: a client has already compacted to this revision or a later one.
        if (error !== undefined && error !== ErrCompacted)
          return logger.warn(`failed auto ${mode} compaction`, { revision, ...kept, error: error.message });
        lastRevision = revision;
        stepsLeft = STEPS;
        logger.info(`completed auto ${mode} compaction`, {
          revision,
          ...kept,
          took: `${(clock.now() - began).toFixed(3)}ms`,
        });
      },
    );
  };

  const schedule = (): void => {
    timer = clock.setTimer(intervalMs, () => {
      schedule();
      const revision = target();
      // Only etcd 3.5 might apply the compaction (../api/early-denial.ts).
      if (alarms.corrupt) return;
      if (revision > lastRevision && !isUnderWay && replica.isLeader) compact(revision);
    });
  };

  const start = (): void => {
    samples.push(store.currentRevision);
    schedule();
  };
  return { start, stop: () => clock.clearTimer(timer) };
}
