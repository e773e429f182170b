// The base class for range responses that are sent at the client's pace. In key order, such a response holds
// almost no memory. A sorted one holds the order of all its keys until it ends, so only a few of those run at a
// time. One whose client reads slowly gives up its slot and goes on, and the memory guard counts what it holds.
// It does so at its first wait, unless the sort is large for the member's memory limit.

import type { Timer } from "#base";
import { type Account, QUANTUM } from "#fairness";
import { SortTarget } from "#proto";
import { SORT_AWAITS_CLIENT_MS } from "../../limits.js";
import { RangeReply } from "./range-reply.js";

export abstract class PacedReply extends RangeReply {
  /** Set while the response has a slot for its sort. */
  private holder: Account | undefined = undefined;
  /** For how long it has waited for its client with that slot, and the wait in progress. */
  private waitedMs = 0;
  private wait: { readonly sinceMs: number; readonly timer: Timer } | undefined = undefined;

  /** The slots bound the sorts that have one, so those are no reason to close a connection. */
  get backlogBytes(): number {
    return this.holder === undefined ? (this.source?.sortBytes ?? 0) : 0;
  }

  protected get isSorted(): boolean {
    return this.request.sortTarget !== SortTarget.Key;
  }

  /** Sends the rest of the response, starting in a later event-loop iteration. */
  schedule(): void {
    const { account } = this;
    const { sending, sorts } = this.ranges;
    if (!this.isSorted) return sending.add(this);
    const start = (): void => {
      this.holder = account;
      sorts.onStart(account);
      sending.add(this);
    };
    sorts.admit({ account, cost: QUANTUM, bytes: 0, call: this.client, start, drop: () => this.onCancel() });
  }

  override step(keysMax: number): boolean {
    const hasMore = super.step(keysMax);
    if (this.holder === undefined) return hasMore;
    const { clock, smallSortBytes, sorts } = this.ranges;
    sorts.onSlice(this.holder);
    if (hasMore) return true;
    if ((this.source?.sortBytes ?? 0) <= smallSortBytes) this.freeSlot();
    else {
      const leftMs = Math.max(0, SORT_AWAITS_CLIENT_MS - this.waitedMs);
      this.wait ??= { sinceMs: clock.now(), timer: clock.setTimer(leftMs, () => this.freeSlot()) };
    }
    return false;
  }

  onDrain(): void {
    this.endWait();
    if (this.waitedMs >= SORT_AWAITS_CLIENT_MS) this.freeSlot();
    this.ranges.sending.add(this);
  }

  override giveUp(): void {
    super.giveUp();
    this.freeSlot();
  }

  private endWait(): void {
    if (this.wait === undefined) return;
    const { clock } = this.ranges;
    clock.clearTimer(this.wait.timer);
    this.waitedMs += clock.now() - this.wait.sinceMs;
    this.wait = undefined;
  }

  private freeSlot(): void {
    const { holder } = this;
    this.endWait();
    this.holder = undefined;
    if (holder !== undefined) this.ranges.sorts.onEnd(holder);
  }
}
