// Decides whether a leader should hand leadership to another voter, and ranks the voters for every transfer
// that a member starts by itself. A running leader moves for three reasons:
//
// - Its disk stays much slower than the others'. Writes do not wait for that disk, but the cluster has no
//   spare member for its quorum, and the leader's backlog in memory grows.
// - Another voter has a higher `--leader-priority`.
// - It commits nothing, and another voter could. Heartbeats need no disk, so the voters that hear this leader
//   would never elect that one by themselves.
//
// The evidence is what Raft knows anyway, sampled at every tick. The leader is behind in a sample if its own
// WAL lacks an entry that was committed a tick earlier. A follower is behind if it has not acknowledged an
// entry that was appended a tick earlier. For the first two reasons, only a follower that has almost never
// been behind is a candidate, so when all disks are slow, nothing moves. A new leader starts without samples,
// which keeps transfers at least a window apart.
//
// Every transfer pauses the writes. So a move waits for a candidate's backoff (backoff.ts), unless the leader's
// disk blocks all writes anyway.
//
// A transfer is an election, and a vote must be durable. So nothing moves unless the WALs of a quorum keep
// up, or, for the third reason, a candidate reports that it reaches such a quorum. The cluster would lose its
// leader, and with it the reads and renewals that need no disk.

import type { MemberId } from "#proto";
import { Backoff } from "./backoff.js";

/** The leader's disk counts as slow when it was behind in half of this many samples. */
export const SLOW_WINDOW_SAMPLES = 30;
/** A voter with a higher priority takes over after it has kept up for this many samples. */
export const PRIORITY_WINDOW_SAMPLES = 100;
/** A candidate may have been behind in this many samples of the window. */
const CANDIDATE_BEHIND_MAX = 3;

export interface Sample {
  readonly nowMs: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The leader's own WAL has the entries up to here. */
  readonly durableIndex: number;
  /** The leader accepts no proposals, because too much is waiting for its disk. */
  readonly isBacklogFull: boolean;
  /** A write to the leader's disk has been pending for long, or its database lacks space. */
  readonly isDiskStalled: boolean;
  /** Writes have waited for long, and none was committed. */
  readonly isStuck?: boolean;
  /** The other voters that are connected. */
  readonly followers: readonly Follower[];
  /** How many votes elect a leader. */
  readonly quorum: number;
}

export interface Follower {
  readonly id: MemberId;
  /** It has acknowledged the entries up to here. */
  readonly match: number;
  readonly priority: number;
}

export interface Move {
  readonly reason: "slow disk" | "leader priority" | "stuck writes";
  /** The voters that may take over, best first. There is at least one. */
  readonly candidates: readonly MemberId[];
  /** Why the move has to wait; undefined if it is due now. */
  readonly delay: string | undefined;
  /** All writes are blocked until leadership has moved. */
  readonly isUrgent: boolean;
}

export class Placement {
  private readonly backoff = new Backoff();
  private previous: Sample | undefined;
  /** Whether the leader, and each follower, was behind in the latest samples, oldest first. */
  private ownHistory: boolean[] = [];
  private histories = new Map<MemberId, boolean[]>();

  constructor(
    private readonly priority: number,
    private readonly isCorrupt: (id: MemberId) => boolean = () => false,
  ) {}

  /** To be called on every member when the leader, the role or the term has changed. */
  onLeadership(leader: MemberId, nowMs: number): void {
    this.backoff.onLeader(leader, nowMs);
    this.previous = undefined;
    this.ownHistory = [];
    this.histories.clear();
  }

  /** A candidate could not lead. It has to keep up for a whole window before it is considered again. */
  onUnfit(id: MemberId): void {
    this.histories.delete(id);
  }

  /** A candidate was offered leadership, and has not taken over. */
  onFailed(id: MemberId, nowMs: number): void {
    this.onUnfit(id);
    this.backoff.onSetback(id, nowMs);
  }

  /** Adds a sample of the leader, and returns the move that it calls for, if any. */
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
    if (!canElect(sample, previous.lastIndex)) return sample.isStuck ? this.unstick(sample) : undefined;
    return this.decide(sample);
  }

  /**
   * Orders voters as successors, best first: those whose disk keeps up, then those without a backoff, then by
   * priority, and then by the length of their log. One that the CORRUPT alarm names is left out.
   */
  rank(followers: readonly Follower[], nowMs: number): MemberId[] {
    const keepsUp = ({ id }: Follower): number => Number(this.keepsUp(id, SLOW_WINDOW_SAMPLES));
    const backsOff = ({ id }: Follower): number => Number(this.backoff.remainingMs(id, nowMs) > 0);
    const compare = (a: Follower, b: Follower): number =>
      keepsUp(b) - keepsUp(a) || backsOff(a) - backsOff(b) || b.priority - a.priority || b.match - a.match;
    return followers
      .filter(({ id }) => !this.isCorrupt(id))
      .sort(compare)
      .map(({ id }) => id);
  }

  /** Applies the backoffs to a move that is not urgent. */
  pace(ranked: readonly MemberId[], nowMs: number): Pick<Move, "candidates" | "delay"> {
    const candidates = ranked.filter((id) => this.backoff.remainingMs(id, nowMs) === 0);
    if (candidates.length === 0)
      return { candidates: ranked, delay: "the candidates have recently failed to keep leadership" };
    return { candidates, delay: undefined };
  }

  private decide({ nowMs, followers, isBacklogFull, isDiskStalled }: Sample): Move | undefined {
    const isSlow = 2 * timesBehind(this.ownHistory, SLOW_WINDOW_SAMPLES) >= SLOW_WINDOW_SAMPLES;
    const isBetter = ({ id, priority }: Follower): boolean =>
      isSlow
        ? this.keepsUp(id, SLOW_WINDOW_SAMPLES)
        : priority > this.priority && this.keepsUp(id, PRIORITY_WINDOW_SAMPLES);
    const better = this.rank(followers.filter(isBetter), nowMs);
    if (better.length === 0) return undefined;
    const reason = isSlow ? "slow disk" : "leader priority";
    const isUrgent = isSlow && isBacklogFull && isDiskStalled;
    if (isUrgent) return { reason, candidates: better, delay: undefined, isUrgent };
    return { reason, ...this.pace(better, nowMs), isUrgent };
  }

  /** Any voter that has stored a waiting write will do, however slow or far away it is. */
  private unstick({ nowMs, followers, commitIndex, lastIndex }: Sample): Move | undefined {
    const index = Math.min(commitIndex + 1, lastIndex);
    const current = followers.filter(
      ({ id, match }) => match >= index && (this.histories.get(id) ?? []).length >= SLOW_WINDOW_SAMPLES,
    );
    const candidates = this.rank(current, nowMs);
    if (candidates.length === 0) return undefined;
    return { reason: "stuck writes", candidates, delay: undefined, isUrgent: true };
  }

  private keepsUp(id: MemberId, window: number): boolean {
    const history = this.histories.get(id) ?? [];
    const isBehindNow = history.at(-1) === true;
    return history.length >= window && !isBehindNow && timesBehind(history, window) <= CANDIDATE_BEHIND_MAX;
  }
}

/** Whether a quorum of the connected voters has made the entries up to `index` durable. */
function canElect({ durableIndex, followers, quorum }: Sample, index: number): boolean {
  return followers.filter(({ match }) => match >= index).length + Number(durableIndex >= index) >= quorum;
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
