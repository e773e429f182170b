// Which followers a write can do without. It is committed once a majority has it, so the others may get it together with the next ones: in one
// message and one sync instead of several. The literature on Paxos calls such a leader thrifty. notices.ts lets their appends wait.
//
// A follower is spared only where that hardly delays the write: enough of those that get it have lately answered about as fast as this one.

import { THRIFT_SLOWER_MAX } from "./limits.js";

/** Weight of the newest sample. */
const GAIN = 1 / 8;

/** How long a follower takes from an append to its acknowledgement: network, disk and whatever else it has to do. */
export class RoundTrip {
  private averageMs = 0;
  /** The entry that is being timed; 0 if none is. */
  private index = 0;
  private sentAt = 0;

  onSent(index: number, now: number): void {
    if (this.index > 0) return;
    this.index = index;
    this.sentAt = now;
  }

  onAcknowledged(index: number, now: number): void {
    if (this.index === 0 || index < this.index) return;
    this.averageMs += (now - this.sentAt - this.averageMs) * (this.averageMs === 0 ? 1 : GAIN);
    this.index = 0;
  }

  /** The time without an answer counts too, so a follower that has stopped is a slow one. */
  ms(now: number): number {
    return this.index === 0 ? this.averageMs : Math.max(this.averageMs, now - this.sentAt);
  }
}

/** Why a follower should get a write at once, the best reason first. */
export const Claim = {
  /** Its client waits for the write. */
  Awaits: 0,
  /** It has got all earlier ones. To stay with it lets the others gather more. */
  IsCurrent: 1,
  None: 2,
} as const;
export type Claim = (typeof Claim)[keyof typeof Claim];

/** A follower with a vote, for which raft has an append with the write. */
export interface Candidate {
  readonly claim: Claim;
  readonly roundTripMs: number;
}

/**
 * Whether the candidate at `at` can be spared. Each gives way only to those ahead of it in one order, so the first `needed` never are.
 * @param needed followers that make a majority with the leader
 */
export function isSpared(candidates: readonly Candidate[], at: number, needed: number): boolean {
  const { claim, roundTripMs } = candidates[at];
  if (claim === Claim.Awaits) return false;
  let ahead = 0;
  for (let i = 0; i < candidates.length; i++) {
    const other = candidates[i];
    const isAhead = (other.claim - claim || other.roundTripMs - roundTripMs || i - at) < 0;
    if (isAhead && other.roundTripMs <= THRIFT_SLOWER_MAX * roundTripMs) ahead++;
  }
  return ahead >= needed;
}
