// Tells the operator in the log that a member's memory limit is too low, or soon will be. The figures for the keys
// are estimates, so they only ever warn. What a member rejects follows from measurements (fairness/pressure.ts).

import { type Clock, LimitedLog, type Logger } from "#base";
import { type MemoryPlan, memoryNeeded, RUNTIME_BYTES } from "#config";
import { LEVELS } from "#fairness";
import { SHORTAGE_LOG_INTERVAL_MS } from "./limits.js";

const MIB = 1024 * 1024;
/** The `keysRatio` of the first warning, at which `doctor` and the alert begin too. */
export const KEYS_WARNING_RATIO = 0.8;
/** A warning about a size is repeated when that size has grown by this factor. */
const GROWTH_FACTOR = 1.25;

/**
 * Returns the memory of the keys as a part of what the limit leaves for them. At 1, they alone make memory tight. The
 * rest is needed to delete them, which first adds a revision to each, and to sort them at a start.
 */
export function keysRatio(keyBytes: number, limitBytes: number): number {
  // A limit far below the recommended one would leave nothing.
  return keyBytes / Math.max(LEVELS.tight.fill * limitBytes - RUNTIME_BYTES, limitBytes / 8);
}

interface KeyMemory {
  readonly keys: number;
  /** The memory of the keys and their old revisions, including what they have freed, and its `keysRatio`. */
  readonly keyBytes: number;
  readonly ratio: number;
}

export class MemoryWarnings {
  /** The figures of the last warnings. */
  private neededBytes = 0;
  private keysRatio = 0;
  private criticalMs = Number.NEGATIVE_INFINITY;
  private readonly log: LimitedLog;

  constructor(
    private readonly logger: Logger,
    private readonly clock: Clock,
  ) {
    this.log = new LimitedLog(logger, clock);
  }

  onKeys({ keys, keyBytes, ratio }: KeyMemory, limitBytes: number, plan: MemoryPlan): void {
    const neededForKeys = memoryNeeded(keyBytes) + plan.threadBytes;
    const needed = Math.max(neededForKeys, plan.limitBytesMin);
    const raise = `raise the memory limit to at least ${Math.ceil(needed / MIB)} MiB`;
    if (needed > limitBytes && needed >= this.neededBytes * GROWTH_FACTOR) {
      this.neededBytes = needed;
      this.logger.warn("the memory limit is too low for this member, which may be killed under load", {
        "limit-bytes": limitBytes,
        keys,
        remedy: neededForKeys <= limitBytes ? `${raise}, or lower --max-request-bytes` : raise,
      });
    }
    // After a cleanup, the next growth gets its own warning.
    if (ratio * GROWTH_FACTOR < KEYS_WARNING_RATIO) this.keysRatio = 0;
    if (ratio < Math.max(KEYS_WARNING_RATIO, this.keysRatio * GROWTH_FACTOR)) return;
    this.keysRatio = ratio;
    this.logger.warn("keys are filling the memory, and the member will be killed if they keep growing", {
      "limit-bytes": limitBytes,
      keys,
      "key-bytes": keyBytes,
      remedy: `${raise}, or compact, delete keys in small ranges with compactions in between, and restart the member`,
    });
  }

  /** The last level can last for hours, during which only the closing of connections is news. */
  onCritical(limitBytes: number, closedConnections: number): void {
    const nowMs = this.clock.now();
    if (closedConnections === 0 && nowMs - this.criticalMs < SHORTAGE_LOG_INTERVAL_MS) return;
    this.criticalMs = nowMs;
    this.log.warn("memory use is close to the memory limit", () => ({
      "limit-bytes": limitBytes,
      "closed-connections": closedConnections,
      remedy: "raise the memory limit, or find the clients that cause the load with `etcdctl top`",
    }));
  }
}
