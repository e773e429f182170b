// Queues the fully received calls of one connection until their handlers may run. Each connection may have
// only a bounded number and total size of calls in flight, meaning dispatched but not yet responded to; its
// other calls wait here.
//
// A client that floods the server therefore fills only its own connection's queue, and the server keeps
// capacity for other clients.

import { copyBytes, isAlone, Ring } from "#base";
import { BUDGETS } from "./budgets.js";
import type { CallMeter } from "./call-meter.js";
import type { ConnectionGroup } from "./connection-group.js";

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
  readonly calls = new Ring<QueuedCall>(4);
  /** The urgent calls in the chunk that is being read, which overtake `calls`. */
  urgent: QueuedCall[] = [];
  /** The total size of the queued messages, and how many calls at the front have their own copy of theirs. */
  private bytes = 0;
  private owned = 0;
  /** The number of calls in flight, and the total size of their messages. */
  private callsInFlight = 0;
  private bytesInFlight = 0;
  private urgentInFlight = 0;

  /** While true, the connection is not read and its flow-control window is not replenished. */
  isFull = false;

  constructor(private readonly group: ConnectionGroup) {}

  /**
   * Whether another call may be dispatched. A few small calls are always allowed, whatever the server's load.
   */
  get hasRoom(): boolean {
    return (
      (this.callsInFlight < BUDGETS.callsReserved && this.bytesInFlight < BUDGETS.callBytesReserved) ||
      (this.callsInFlight < BUDGETS.callsInFlight &&
        this.bytesInFlight < BUDGETS.callBytesInFlight &&
        this.group.callsInFlight < BUDGETS.callsInFlightTotal &&
        this.group.callBytesInFlight < BUDGETS.callBytesInFlightTotal)
    );
  }

  /**
   * Whether the call may be queued. While the server is short of memory for requests, that is true only for
   * urgent calls, and for small ones on a connection that has few others.
   */
  accepts(call: QueuedCall): boolean {
    if (!this.group.isCrowded || (call.method.isUrgent && this.mayOvertake(call))) return true;
    return (
      this.calls.length + this.callsInFlight < BUDGETS.callsReserved &&
      this.bytes + this.bytesInFlight + call.messageBytes <= BUDGETS.callBytesReserved
    );
  }

  /** Drops the queued calls of a closed connection. */
  clear(): void {
    while (this.calls.length > 0) this.shift();
  }

  push(call: QueuedCall): void {
    if (call.method.isUrgent && this.mayOvertake(call)) this.urgent.push(call);
    else this.append(call);
  }

  /** Urgent calls have a small allowance of their own. Beyond it, they queue like any other call. */
  private mayOvertake({ messageBytes }: QueuedCall): boolean {
    if (messageBytes > BUDGETS.urgentCallBytes) return false;
    return this.urgentInFlight + this.urgent.length < BUDGETS.urgentCalls;
  }

  /** Puts a call at the end of the queue, even if it is urgent. */
  append(call: QueuedCall): void {
    this.calls.push(call);
    this.bytes += call.messageBytes;
    this.group.queuedCallBytes += call.messageBytes + BUDGETS.callOverheadBytes;
    this.isFull = this.calls.length >= BUDGETS.queuedCalls || this.bytes >= BUDGETS.queuedCallBytes;
  }

  /** Removes and returns the next call that has not been cancelled. */
  shift(): QueuedCall | undefined {
    for (;;) {
      const call = this.calls.shift();
      if (call === undefined) return undefined;
      if (this.owned > 0) this.owned--;
      this.bytes -= call.messageBytes;
      this.group.queuedCallBytes -= call.messageBytes + BUDGETS.callOverheadBytes;
      this.isFull = this.calls.length >= BUDGETS.queuedCalls || this.bytes >= BUDGETS.queuedCallBytes;
      if (call.pending !== undefined && !call.ended) return call;
    }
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
  countInFlight(by: 1 | -1, { messageBytes, method }: QueuedCall): void {
    if (method.isUrgent) this.urgentInFlight += by;
    this.callsInFlight += by;
    this.bytesInFlight += by * messageBytes;
    this.group.callsInFlight += by;
    this.group.callBytesInFlight += by * messageBytes;
  }
}
