// Queues the fully received calls of one connection until their handlers may run. Each connection may have
// only a bounded number and total size of calls in flight, meaning dispatched but not yet responded to; its
// other calls wait here.
//
// A client that floods the server therefore fills only its own connections' queues. The memory of the calls
// is counted in a budget that all clients share (call-memory.ts).

import { assert, copyBytes, isAlone, Ring } from "#base";
import type { ConnectionMemory, MemoryBudget } from "#fairness";
import { BUDGETS } from "../budgets.js";
import type { CallMemory } from "./call-memory.js";
import type { CallMeter } from "./call-meter.js";

/** The part of `ServerCall` that the queue uses. */
interface QueuedCall {
  pending: Uint8Array | undefined;
  readonly messageBytes: number;
  /** Its size, unless it has claimed its memory first. Only the other messages are a reason to stop reading. */
  unclaimedBytes: number;
  readonly memory: CallMemory;
  readonly ended: boolean;
  readonly method: { readonly isUrgent: boolean };
  readonly meter: CallMeter | undefined;
  dispatch(): void;
}

export class CallQueue {
  private readonly calls = new Ring<QueuedCall>(4);
  /** These overtake `calls`, but wait for the connection's turn like them. */
  private readonly urgent = new Ring<QueuedCall>(2);
  /** Handlers that have waited and can go on. They arrived before all queued calls, so they go first. */
  readonly resumed = new Ring<() => void>(2);
  /** The total of `unclaimedBytes`, and how many calls at the front have their own copy of their message. */
  private bytes = 0;
  private owned = 0;
  /** The number of calls in flight, and the total size of their messages. */
  callsInFlight = 0;
  private bytesInFlight = 0;
  private urgentInFlight = 0;
  /** The memory of the calls in flight that did not fit into the budget. */
  private unreservedBytes = 0;
  /** How many of the calls that waited at the last sweep are still waiting. */
  private waitingSinceSweep = 0;
  /** True while the queue is long and does not move: see `BUDGETS.stuckCallBytesPerConnection`. */
  private isStuck = false;

  constructor(
    private readonly budget: MemoryBudget,
    private readonly memory: ConnectionMemory,
  ) {}

  get length(): number {
    return this.calls.length + this.urgent.length;
  }

  /** While true, the connection is not read and its flow-control window is not replenished. */
  get isFull(): boolean {
    if (!this.isStuck || !this.isLong) return this.isLong;
    return (
      this.memory.waiting.bytes >= BUDGETS.stuckCallBytesPerConnection ||
      this.budget.waiting.bytes >= BUDGETS.stuckCallBytesTotal
    );
  }

  private get isLong(): boolean {
    if (this.budget.isTight && !this.isShort) return true;
    return this.calls.length >= BUDGETS.queuedCalls || this.bytes >= BUDGETS.queuedCallBytes;
  }

  private get isShort(): boolean {
    return this.bytes + this.calls.length * BUDGETS.callOverheadBytes < BUDGETS.smallMessageBytes;
  }

  /** Whether a call waits that may be dispatched. It always may if none is in flight. */
  get hasNext(): boolean {
    if (this.urgent.length > 0) return true;
    const call = this.calls.peek();
    return (
      call !== undefined &&
      this.callsInFlight < BUDGETS.callsInFlight &&
      this.bytesInFlight < BUDGETS.callBytesInFlight &&
      (this.unreservedBytes < BUDGETS.smallMessageBytes ||
        call.memory.isServing ||
        this.memory.serving.admits(call.memory.bytes))
    );
  }

  /** Calls that only wait for their client to read its responses do not count as stuck. */
  onSweep(): void {
    this.isStuck = this.isLong && (this.isStuck || (this.waitingSinceSweep > 0 && !this.hasNext));
    this.waitingSinceSweep = this.calls.length;
  }

  /** Drops the queued calls of a closed connection. */
  clear(): void {
    while (this.length > 0) this.shift();
  }

  /** Queues a call. Returns false if there is no memory for it, not even to wait. */
  add(call: QueuedCall): boolean {
    const overtakes = this.mayOvertake(call);
    if (!call.memory.isServing) {
      call.unclaimedBytes = call.messageBytes;
      const isSpared = overtakes || (this.isShort && call.messageBytes <= BUDGETS.smallMessageBytes);
      if (!call.memory.onQueued() && !isSpared) return false;
    }
    this.bytes += call.unclaimedBytes;
    if (overtakes) call.pending = copyBytes(call.pending!);
    (overtakes ? this.urgent : this.calls).push(call);
    return true;
  }

  /** Urgent calls have a small allowance of their own. Beyond it, they queue like any other call. */
  private mayOvertake({ messageBytes, method }: QueuedCall): boolean {
    if (!method.isUrgent || messageBytes > BUDGETS.urgentCallBytes) return false;
    return this.urgentInFlight + this.urgent.length < BUDGETS.urgentCalls;
  }

  /** Removes the next call, which must exist, and returns it unless it has been cancelled. */
  shift(): QueuedCall | undefined {
    if (this.urgent.length === 0 && this.owned > 0) this.owned--;
    if (this.urgent.length === 0 && this.waitingSinceSweep > 0) this.waitingSinceSweep--;
    const call = this.urgent.shift() ?? this.calls.shift()!;
    this.bytes -= call.unclaimedBytes;
    return call.pending !== undefined && !call.ended ? call : undefined;
  }

  /**
   * Copies the queued messages that are views of the chunk just read, so that they do not pin it in memory.
   */
  ownMessages(): void {
    for (; this.owned < this.calls.length; this.owned++) {
      const call = this.calls.peek(this.owned)!;
      if (call.pending !== undefined && !isAlone(call.pending)) call.pending = copyBytes(call.pending);
    }
  }

  /** Counts a call as dispatched (`by` is 1) or as finished (`by` is -1). */
  countInFlight(by: 1 | -1, call: QueuedCall): void {
    if (call.method.isUrgent) this.urgentInFlight += by;
    this.callsInFlight += by;
    this.bytesInFlight += by * call.messageBytes;
    if (!call.memory.isServing) this.unreservedBytes += by * call.memory.bytes;
    assert(this.unreservedBytes >= 0, "a call leaves the class in which it was dispatched");
  }
}
