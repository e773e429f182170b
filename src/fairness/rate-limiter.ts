// Slows one client down to a rate of requests and a rate of bytes. Calls above the rate wait in order, and
// are rejected only when the queue is full. Each rate is a token bucket, kept as the time up to which its
// tokens are spent.

import { Ring } from "#base";
import type { ClientLimit } from "./client-limit.js";
import { THROTTLE_BURST_MS, THROTTLE_QUEUE_BYTES, THROTTLE_QUEUE_CALLS } from "./limits.js";

export interface Delayed {
  readonly bytes: number;
  /** True if no client waits for the result any more. Such a call is dropped without being charged. */
  readonly isAbandoned: boolean;
  start(): void;
}

export class RateLimiter {
  private requestsSpentMs = Number.NEGATIVE_INFINITY;
  private bytesSpentMs = Number.NEGATIVE_INFINITY;
  private readonly queue = new Ring<Delayed>(2);
  private queuedBytes = 0;

  constructor(public limit: Pick<ClientLimit, "requestsPerSecond" | "bytesPerSecond">) {}

  get waiting(): number {
    return this.queue.length;
  }

  /** When the next call may start. */
  get readyMs(): number {
    return Math.max(this.requestsSpentMs, this.bytesSpentMs);
  }

  /** Charges for a call if it need not wait. */
  tryStart(bytes: number, nowMs: number): boolean {
    if (this.queue.length > 0 || this.readyMs > nowMs) return false;
    this.chargeCall(bytes, nowMs);
    return true;
  }

  /**
   * Charges for bytes whose size is known only afterwards: those of a response. Later calls wait for them.
   */
  chargeBytes(bytes: number, nowMs: number): void {
    this.bytesSpentMs = spend(this.bytesSpentMs, bytes, this.limit.bytesPerSecond, nowMs);
  }

  /** @returns false if the queue is full */
  enqueue(call: Delayed): boolean {
    if (this.isFull) this.dropAbandoned();
    if (this.isFull) return false;
    this.queue.push(call);
    this.queuedBytes += call.bytes;
    return true;
  }

  /** Starts the waiting calls whose time has come. */
  release(nowMs: number): void {
    while (this.queue.length > 0 && this.readyMs <= nowMs) {
      const call = this.shift();
      if (call.isAbandoned) continue;
      this.chargeCall(call.bytes, nowMs);
      call.start();
    }
  }

  private get isFull(): boolean {
    return this.queue.length >= THROTTLE_QUEUE_CALLS || this.queuedBytes >= THROTTLE_QUEUE_BYTES;
  }

  /** Deadlines expire at the front of the queue. */
  private dropAbandoned(): void {
    while (this.queue.peek()?.isAbandoned === true) this.shift();
  }

  private shift(): Delayed {
    const call = this.queue.shift()!;
    this.queuedBytes -= call.bytes;
    return call;
  }

  /** Applies other rates from now on, and forgives what was spent at the old ones. */
  change(limit: RateLimiter["limit"]): void {
    this.limit = limit;
    this.requestsSpentMs = Number.NEGATIVE_INFINITY;
    this.bytesSpentMs = Number.NEGATIVE_INFINITY;
  }

  private chargeCall(bytes: number, nowMs: number): void {
    this.requestsSpentMs = spend(this.requestsSpentMs, 1, this.limit.requestsPerSecond, nowMs);
    this.chargeBytes(bytes, nowMs);
  }
}

/** @param perSecond 0: no limit */
function spend(spentMs: number, amount: number, perSecond: number, nowMs: number): number {
  if (perSecond === 0) return spentMs;
  return Math.max(spentMs, nowMs - THROTTLE_BURST_MS) + (amount * 1000) / perSecond;
}
