// Queues the fully received calls of one connection until their handlers may run. Each connection may have
// only a bounded number and total size of calls in flight, meaning dispatched but not yet responded to; its
// other calls wait here.
//
// A client that floods the server therefore fills only its own connections' queues. The memory of the calls
// is counted in budgets that all clients share (fairness/stock.ts).

import { copyBytes, isAlone, Ring } from "#base";
import { type Account, Holding } from "#fairness";
import { BUDGETS } from "../budgets.js";
import type { ConnectionGroup } from "../http2/connection-group.js";
import type { CallMeter } from "./call-meter.js";

/** The part of `ServerCall` that the queue uses. */
interface QueuedCall {
  pending: Uint8Array | undefined;
  readonly messageBytes: number;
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
  /** The total size of the queued messages, and how many calls at the front have their own copy of theirs. */
  private bytes = 0;
  private owned = 0;
  /** The number of calls in flight, and the total size of their messages. */
  private callsInFlight = 0;
  private bytesInFlight = 0;
  private urgentInFlight = 0;
  /** How many of the calls that waited at the last sweep are still waiting. */
  private waitingSinceSweep = 0;
  /** True while the queue is long and does not move: see `BUDGETS.stuckCallBytesPerConnection`. */
  private isStuck = false;

  /** The connection's part of the memory of all requests, of those in flight, and of those that wait for others. */
  readonly memory: Holding;
  private readonly inFlight: Holding;
  readonly waiting: Holding;
  readonly abandoned: Holding;
  /** What the connection's open calls would add to `abandoned` if it were closed now. */
  abandonableBytes = 0;

  constructor(
    private readonly group: ConnectionGroup,
    connection: { readonly account: Account },
  ) {
    this.memory = new Holding(group.requests, connection);
    this.inFlight = new Holding(group.inFlight, connection);
    this.waiting = new Holding(group.waiting, connection);
    this.abandoned = new Holding(group.abandoned, connection);
  }

  get length(): number {
    return this.calls.length + this.urgent.length;
  }

  /** While true, the connection is not read and its flow-control window is not replenished. */
  get isFull(): boolean {
    if (!this.isStuck || !this.isLong) return this.isLong;
    return (
      this.memory.bytes >= BUDGETS.stuckCallBytesPerConnection ||
      this.group.requests.bytes >= BUDGETS.stuckCallBytesTotal
    );
  }

  private get isLong(): boolean {
    return this.calls.length >= BUDGETS.queuedCalls || this.bytes >= BUDGETS.queuedCallBytes;
  }

  /** Whether a call waits that may be dispatched. It always may if none is in flight. */
  get hasNext(): boolean {
    if (this.urgent.length > 0) return true;
    return (
      this.calls.length > 0 &&
      this.callsInFlight < BUDGETS.callsInFlight &&
      this.bytesInFlight < BUDGETS.callBytesInFlight &&
      this.inFlight.admits(0)
    );
  }

  /** Calls that only wait for their client to read its responses do not count as stuck. */
  onSweep(): void {
    this.isStuck = this.isLong && (this.isStuck || (this.waitingSinceSweep > 0 && !this.hasNext));
    this.waitingSinceSweep = this.calls.length;
  }

  /** Whether there is memory to queue the call. */
  accepts(call: QueuedCall): boolean {
    return this.memory.admits(memoryOf(call)) || this.mayOvertake(call);
  }

  /** Drops the queued calls of a closed connection. */
  clear(): void {
    while (this.length > 0) this.shift();
  }

  push(call: QueuedCall): void {
    this.bytes += call.messageBytes;
    this.memory.add(memoryOf(call));
    if (!this.mayOvertake(call)) return this.calls.push(call);
    call.pending = copyBytes(call.pending!);
    this.urgent.push(call);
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
    this.bytes -= call.messageBytes;
    this.memory.add(-memoryOf(call));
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
    this.memory.add(by * memoryOf(call));
    this.inFlight.add(by * memoryOf(call));
  }
}

function memoryOf({ messageBytes }: QueuedCall): number {
  return messageBytes + BUDGETS.callOverheadBytes;
}
