// Decides whether a leader should hand leadership to another voter. It does so for two reasons:
//
// - Its disk stays much slower than the others'. Writes do not wait for that disk, but the cluster has no
//   spare member for its quorum, and the leader's backlog in memory grows.
// - Another voter has a higher `--leader-priority`.
//
// The evidence is what Raft knows anyway, sampled at every tick. The leader is behind in a sample if its own
// WAL lacks an entry that was committed a tick earlier. A follower is behind if it has not acknowledged an
// entry that was appended a tick earlier. Only a follower that has almost never been behind is a candidate,
// so when all disks are slow, nothing moves. A new leader starts without samples, which keeps transfers at
// least a window apart.

import type { MemberId } from "#proto";

/** The leader's disk counts as slow when it was behind in half of this many samples. */
export const SLOW_WINDOW_SAMPLES = 30;
/** A voter with a higher priority takes over after it has kept up for this many samples. */
export const PRIORITY_WINDOW_SAMPLES = 100;
/** A candidate may have been behind in this many samples of the window. */
const CANDIDATE_BEHIND_MAX = 3;

export interface Sample {
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The leader's own WAL has the entries up to here. */
  readonly durableIndex: number;
  /** The leader accepts no proposals, because too much is waiting for its disk. */
  readonly isBacklogFull: boolean;
  /** The other voters that are connected and may be chosen. */
  readonly followers: readonly Follower[];
}

export interface Follower {
  readonly id: MemberId;
  /** It has acknowledged the entries up to here. */
  readonly match: number;
  readonly priority: number;
}

export interface Move {
  readonly to: MemberId;
  readonly reason: "slow disk" | "leader priority";
}

/** Holds the samples of one leadership. */
export class Placement {
  private previous: Sample | undefined;
  /** Whether the leader, and each follower, was behind in the latest samples, oldest first. */
  private readonly ownHistory: boolean[] = [];
  private histories = new Map<MemberId, boolean[]>();

  constructor(private readonly priority: number) {}

  /** Adds a sample, and returns the transfer that is due now, if any. */
  observe(sample: Sample): Move | undefined {
    const { previous } = this;
    this.previous = sample;
    if (previous === undefined) return undefined;
    record(this.ownHistory, sample.durableIndex < previous.commitIndex || sample.isBacklogFull);
    // A follower that is missing from a sample starts with an empty history when it returns.
    this.histories = new Map(
      sample.followers.map(({ id, match }) => [
        id,
        record(this.histories.get(id) ?? [], match < previous.lastIndex),
      ]),
    );

    const isSlow = 2 * timesBehind(this.ownHistory, SLOW_WINDOW_SAMPLES) >= SLOW_WINDOW_SAMPLES;
    const best = this.bestOf(sample.followers, isSlow ? SLOW_WINDOW_SAMPLES : PRIORITY_WINDOW_SAMPLES);
    if (best === undefined) return undefined;
    if (isSlow) return { to: best.id, reason: "slow disk" };
    return best.priority > this.priority ? { to: best.id, reason: "leader priority" } : undefined;
  }

  /** Of the followers that have kept up for a whole window, returns the one with the highest priority. */
  private bestOf(followers: readonly Follower[], window: number): Follower | undefined {
    const keepsUp = ({ id }: Follower): boolean => {
      const history = this.histories.get(id) ?? [];
      const isBehindNow = history.at(-1) === true;
      return history.length >= window && !isBehindNow && timesBehind(history, window) <= CANDIDATE_BEHIND_MAX;
    };
    return followers.filter(keepsUp).sort((a, b) => b.priority - a.priority || b.match - a.match)[0];
  }
}

function record(history: boolean[], isBehind: boolean): boolean[] {
  if (history.push(isBehind) > PRIORITY_WINDOW_SAMPLES) history.shift();
  return history;
}

function timesBehind(history: readonly boolean[], window: number): number {
  let count = 0;
  for (let i = Math.max(0, history.length - window); i < history.length; i++) if (history[i]) count++;
  return count;
}
