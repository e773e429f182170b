// Remembers which members have lost leadership, or have failed to take it over, so that leadership returns to
// a member with a flaky disk or link more and more rarely. Every member sees the changes of leader for itself,
// so the memory needs no messages, covers Go members, and survives a restart of the flaky member.

import { backoffMs } from "#base";
import { type MemberId, NO_MEMBER } from "#proto";

const WAITING = { firstMs: 10_000, maxMs: 3_600_000, growth: 4 };
/** A member starts afresh when its last setback is this old. */
export const FORGET_MS = 2 * WAITING.maxMs;

export class Backoff {
  private leader = NO_MEMBER;
  private readonly setbacks = new Map<MemberId, { readonly atMs: number; readonly retries: number }>();

  /** To be called when this member learns of a leader. */
  onLeader(leader: MemberId, nowMs: number): void {
    if (leader === NO_MEMBER || leader === this.leader) return;
    if (this.leader !== NO_MEMBER) this.onSetback(this.leader, nowMs);
    this.leader = leader;
  }

  onSetback(id: MemberId, nowMs: number): void {
    for (const [other, { atMs }] of this.setbacks) if (nowMs - atMs >= FORGET_MS) this.setbacks.delete(other);
    const last = this.setbacks.get(id);
    this.setbacks.set(id, { atMs: nowMs, retries: last === undefined ? 0 : last.retries + 1 });
  }

  /** Returns for how much longer the member should not be offered leadership; 0 if it may be. */
  remainingMs(id: MemberId, nowMs: number): number {
    const setback = this.setbacks.get(id);
    if (setback === undefined) return 0;
    return Math.max(0, setback.atMs + backoffMs(WAITING, setback.retries) - nowMs);
  }
}
