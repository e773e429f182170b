// Holds the requests that wait for their log entry to be applied. Request counters are consecutive, so the
// waiters are stored in a ring buffer indexed by counter. All have the same timeout, so the oldest always
// expires first and no timer per request is needed. Every write adds and removes one waiter (benchmark: the
// put rows of `npm run bench`).

import { EMPTY_BYTES, panic, slotsOf } from "#base";
import type { EntryOutcome, RpcError } from "#proto";

/** A request that waits for its log entry. Exactly one of its two methods is called, once. */
export abstract class Waiter {
  /** Milliseconds on the monotonic clock. */
  deadline = 0;
  /** Identifies the entry among those of this run: its sequence number from `RequestIds`. */
  counter = 0;
  /**
   * The entry's payload, kept so that it can be proposed again if it is lost with a leader. It is empty for a
   * membership change, which its caller must check again before retrying.
   */
  data: Uint8Array = EMPTY_BYTES;
  /** The entry is valid only while this member leads in this term; 0 if there is no such condition. */
  boundTo = 0;
  /**
   * The term of the leader that the entry was given or sent to, which no other leader accepts; 0 while
   * queued.
   */
  givenIn = 0;
  /** A snapshot has been installed since then, which may include the entry's effect. */
  mayBeInSnapshot = false;
  /**
   * Fail with ErrNoLeader when this member is partitioned from the quorum, instead of waiting for a leader.
   */
  requiresLeader = false;
  /** Called if the request has waited at the log's gate. Returns why it must no longer be proposed. */
  declare recheck?: () => RpcError | undefined;
  /**
   * The client's call, if there is one. An entry that has had to wait is not proposed once its call is
   * cancelled.
   */
  call: { readonly cancelled: boolean } | undefined = undefined;

  abstract onApplied(outcome: EntryOutcome): void;
  /** The entry was not applied as far as this member knows: it may or may not take effect later. */
  abstract onFailed(error: RpcError): void;
}

const SLOTS_MIN = 1024;
/** A ring that has grown beyond this size is shrunk once it is empty. */
const SLOTS_KEPT = 64 * 1024;

export class Waiters {
  private slots: (Waiter | undefined)[] = slotsOf(SLOTS_MIN, undefined);
  private mask = SLOTS_MIN - 1;
  /** Every waiter's counter is in [first, next). The slot of `first` is occupied unless the ring is empty. */
  first = 0;
  private next = 0;
  /** How many wait. */
  size = 0;
  /** Encoded size of the entries that are waited for. */
  bytes = 0;

  constructor(private readonly timeoutMs: number) {}

  /** @param counter above that of every waiter so far */
  add(counter: number, waiter: Waiter, now: number): void {
    if (counter < this.next) panic("request counters ascend", { counter, next: this.next });
    waiter.counter = counter;
    waiter.deadline = now + this.timeoutMs;
    if (this.size === 0) this.first = counter;
    while (counter - this.first >= this.slots.length) this.resize(this.slots.length * 2);
    this.slots[counter & this.mask] = waiter;
    this.next = counter + 1;
    this.size++;
    this.bytes += waiter.data.length;
  }

  /** Removes and returns the waiter, or undefined when it is another member's or has expired. */
  remove(counter: number): Waiter | undefined {
    if (counter < this.first || counter >= this.next) return undefined;
    const at = counter & this.mask;
    const waiter = this.slots[at];
    if (waiter === undefined) return undefined;
    this.slots[at] = undefined;
    this.size--;
    this.bytes -= waiter.data.length;
    if (this.size === 0) {
      this.first = this.next;
      if (this.slots.length > SLOTS_KEPT) this.resize(SLOTS_MIN);
    } else while (this.slots[this.first & this.mask] === undefined) this.first++;
    return waiter;
  }

  /** Removes and returns the oldest waiter if its deadline has passed. */
  removeExpired(now: number): Waiter | undefined {
    const isLate = this.size > 0 && this.slots[this.first & this.mask]!.deadline <= now;
    return isLate ? this.remove(this.first) : undefined;
  }

  /** The waiters that `isMeant` accepts, oldest first. */
  filter(isMeant: (waiter: Waiter) => boolean): Waiter[] {
    const found: Waiter[] = [];
    for (let counter = this.first; this.size > 0 && counter < this.next; counter++) {
      const waiter = this.slots[counter & this.mask];
      if (waiter !== undefined && isMeant(waiter)) found.push(waiter);
    }
    return found;
  }

  failAll(error: RpcError): void {
    // Fail only the current waiters, because a callback may add a new one.
    const end = this.next;
    while (this.size > 0 && this.first < end) this.remove(this.first)!.onFailed(error);
  }

  private resize(size: number): void {
    const { slots, mask } = this;
    this.slots = slotsOf(size, undefined);
    this.mask = size - 1;
    for (let counter = this.first; counter < this.next; counter++)
      this.slots[counter & this.mask] = slots[counter & mask];
  }
}

/** A waiter for what the server itself proposes. Such proposals are rare. */
export class OutcomeCallbacks extends Waiter {
  constructor(
    override readonly onApplied: (outcome: EntryOutcome) => void,
    override readonly onFailed: (error: RpcError) => void,
  ) {
    super();
  }
}
