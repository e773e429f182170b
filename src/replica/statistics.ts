// The counters and latency histograms of a member's Raft log and disk writes, which the metrics expose. It
// also remembers recent delays, such as a slow fsync, so that the log line of a slow request can name the
// likely cause.

import { type Clock, exponentialBounds, Histogram } from "#base";

export class ReplicaStatistics {
  readonly delays: Delays;
  readonly walFsync: Histogram;
  readonly walWrite = new Histogram(exponentialBounds(0.001, 2, 14));
  readonly snapSave = new Histogram(exponentialBounds(0.001, 2, 14));
  readonly backendCommit = new Histogram(exponentialBounds(0.001, 2, 14));
  /** How long it took to store a database snapshot from another member, and how long its fsync took. */
  readonly receivedSnapshotSave = new Histogram(exponentialBounds(0.1, 2, 10));
  readonly receivedSnapshotFsync = new Histogram(exponentialBounds(0.001, 2, 14));
  /** Whether a snapshot from the leader is being installed. */
  isInstalling = false;
  readonly applies = new ApplyTimes();
  proposalsFailed = 0;
  slowApplies = 0;
  leaderChanges = 0;

  constructor(clock: Clock) {
    this.delays = new Delays(clock);
    this.walFsync = new DelayHistogram(exponentialBounds(0.001, 2, 14), "log sync", this.delays);
  }
}

/** Shorter delays are not recorded, because they cannot explain a slow request. */
export const NOTED_MS = 20;
const KEPT = 32;

interface Delay {
  readonly what: string;
  readonly ms: number;
  readonly endedAt: number;
}

/** Recent delays of this member. Only those that a client would notice are kept. */
export class Delays {
  private readonly last: Delay[] = [];

  constructor(private readonly clock: Clock) {}

  /** Records that something took `ms` and has just finished. */
  note(what: string, ms: number): void {
    if (ms < NOTED_MS) return;
    this.last.push({ what, ms, endedAt: this.clock.now() });
    if (this.last.length > KEPT) this.last.shift();
  }

  /**
   * The longest delay of each kind that ended in the last `ms`, the longest first: `log sync 340ms, apply
   * 21ms`.
   */
  during(ms: number): string {
    const since = this.clock.now() - ms;
    const longest = new Map<string, number>();
    for (const delay of this.last) {
      if (delay.endedAt >= since) longest.set(delay.what, Math.max(longest.get(delay.what) ?? 0, delay.ms));
    }
    const sorted = [...longest].sort(([, a], [, b]) => b - a);
    return sorted.map(([what, took]) => `${what} ${Math.round(took)}ms`).join(", ");
  }
}

/** A histogram of seconds that also records its long observations as delays. */
export class DelayHistogram extends Histogram {
  constructor(
    bounds: readonly number[],
    private readonly what: string,
    private readonly delays: Delays,
  ) {
    super(bounds);
  }

  override observe(seconds: number): void {
    super.observe(seconds);
    if (seconds * 1000 >= NOTED_MS) this.delays.note(this.what, seconds * 1000);
  }
}

export class ApplyOutcomes {
  readonly succeeded = new Histogram(exponentialBounds(0.0001, 2, 20));
  readonly failed = new Histogram(exponentialBounds(0.0001, 2, 20));
}

/** Apply latencies by operation and outcome. */
export class ApplyTimes {
  private readonly byField = new Map<number, ApplyOutcomes>();

  /** @param field one of `Operation` */
  observe(field: number, succeeded: boolean, seconds: number): void {
    let outcomes = this.byField.get(field);
    if (outcomes === undefined) {
      outcomes = new ApplyOutcomes();
      this.byField.set(field, outcomes);
    }
    (succeeded ? outcomes.succeeded : outcomes.failed).observe(seconds);
  }

  /** Every operation that was applied, by ascending field number. */
  all(): (readonly [field: number, outcomes: ApplyOutcomes])[] {
    return [...this.byField].sort(([a], [b]) => a - b);
  }
}
