// A timer wheel that serves all call deadlines with a single timer. Each slot holds the calls that are due
// within its 5 ms, in no particular order. Each call stores its index in the slot, so it can be removed in
// constant time. The timer is set for the next slot that is not empty.
//
// A deadline that is more than one revolution (about 5 s) away stays in its slot and is checked once per
// revolution. A deadline never fires early, and fires late by at most one slot plus the event-loop delay.

import type { Clock, Timer } from "#base";

const SLOT_MS = 5;
const SLOTS = 1024;
const MASK = SLOTS - 1;

/** An object with a deadline. */
export interface Deadline {
  /** When the deadline expires, on `Clock.now()`, or Infinity if it is not armed. */
  dueAt: number;
  /** The object's slot and its index in that slot. The wheel maintains both. */
  slot: Deadline[] | undefined;
  slotIndex: number;
  /** Called once when the deadline has expired. The object has already been disarmed. */
  onDeadline(): void;
}

export class DeadlineWheel {
  private readonly slots: Deadline[][] = Array.from({ length: SLOTS }, () => []);
  private count = 0;
  /** All deadlines up to this slot number (time / SLOT_MS, not wrapped) have fired. */
  private done: number;
  private timer: Timer | undefined = undefined;
  /** The slot number that the timer is set for. */
  private timerSlot = 0;

  constructor(private readonly clock: Clock) {
    this.done = Math.floor(clock.now() / SLOT_MS);
  }

  /** Arms `item` to expire at `dueAt` on `Clock.now()`, replacing its previous deadline. */
  arm(item: Deadline, dueAt: number): void {
    this.disarm(item);
    if (this.count === 0) this.done = Math.floor(this.clock.now() / SLOT_MS);
    item.dueAt = dueAt;
    const slot = Math.max(Math.ceil(dueAt / SLOT_MS), this.done + 1);
    item.slot = this.slots[slot & MASK];
    item.slotIndex = item.slot.length;
    item.slot.push(item);
    this.count++;
    const wakeAt = Math.min(slot, this.done + SLOTS);
    if (this.timer === undefined || wakeAt < this.timerSlot) this.setTimer(wakeAt);
  }

  disarm(item: Deadline): void {
    item.dueAt = Number.POSITIVE_INFINITY;
    const { slot, slotIndex } = item;
    if (slot === undefined) return;
    item.slot = undefined;
    const last = slot.pop()!;
    if (last !== item) {
      slot[slotIndex] = last;
      last.slotIndex = slotIndex;
    }
    this.count--;
  }

  /** Stops the timer, so that no more deadlines fire. */
  stop(): void {
    this.clock.clearTimer(this.timer);
    this.timer = undefined;
  }

  /** Fires the expired deadlines, and sets the timer for the next one. */
  private readonly advance = (): void => {
    this.timer = undefined;
    const now = this.clock.now();
    const upTo = Math.floor(now / SLOT_MS);
    // After a pause that is longer than one revolution, every slot is checked once.
    const first = Math.max(this.done + 1, upTo - SLOTS + 1);
    this.done = upTo;
    for (let slot = first; slot <= upTo && this.count > 0; slot++) this.fire(this.slots[slot & MASK], now);
    if (this.count > 0) this.setTimer(this.nextOccupied());
  };

  private fire(slot: readonly Deadline[], now: number): void {
    for (const item of slot.filter(({ dueAt }) => dueAt <= now)) {
      // An earlier callback may have disarmed or postponed this one.
      if (item.dueAt > now) continue;
      this.disarm(item);
      item.onDeadline();
    }
  }

  private nextOccupied(): number {
    for (let slot = this.done + 1; slot < this.done + SLOTS; slot++) {
      if (this.slots[slot & MASK].length > 0) return slot;
    }
    return this.done + SLOTS;
  }

  private setTimer(slot: number): void {
    this.clock.clearTimer(this.timer);
    this.timerSlot = slot;
    this.timer = this.clock.setTimer(Math.max(0, Math.ceil(slot * SLOT_MS - this.clock.now())), this.advance);
  }
}
