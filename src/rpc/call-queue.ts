// The calls of one connection between their last byte and their handler, and the calls that their handlers have not
// answered yet. A connection may have a bounded number and size of calls with the handlers; the others wait here.
//
// So a client that floods the server fills the queue of its connection only. The server has room left for other clients.

import { copyBytes, isAlone, Ring } from "#base";
import { BUDGETS } from "./budgets.js";
import type { CallMeter } from "./call-meter.js";
import type { ConnectionGroup } from "./connection-group.js";

/** What the queue needs of a call. */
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
  /** Calls of the chunk being read that overtake `calls`. */
  urgent: QueuedCall[] = [];
  /** Bytes of the messages that wait, and how many calls at the front own their message. */
  private bytes = 0;
  private owned = 0;
  /** Calls with the handlers, and the bytes of their messages. */
  private callsInFlight = 0;
  private bytesInFlight = 0;
  private urgentInFlight = 0;

  /** True when the connection should not be read from, and gets no new window, until calls have left the queue. */
  isFull = false;

  constructor(private readonly group: ConnectionGroup) {}

  /** True when one more call may go to its handler. A connection with few small calls does not depend on the totals. */
  get hasRoom(): boolean {
    return (
      (this.callsInFlight < BUDGETS.callsReserved && this.bytesInFlight < BUDGETS.callBytesReserved) ||
      (this.callsInFlight < BUDGETS.callsInFlight &&
        this.bytesInFlight < BUDGETS.callBytesInFlight &&
        this.group.callsInFlight < BUDGETS.callsInFlightTotal &&
        this.group.callBytesInFlight < BUDGETS.callBytesInFlightTotal)
    );
  }

  push(call: QueuedCall): void {
    if (call.method.isUrgent && this.mayOvertake(call)) this.urgent.push(call);
    else this.append(call);
  }

  /** Urgent calls have an allowance of their own. A flood of them queues like any other. */
  private mayOvertake({ messageBytes }: QueuedCall): boolean {
    if (messageBytes > BUDGETS.urgentCallBytes) return false;
    return this.urgentInFlight + this.urgent.length < BUDGETS.urgentCalls;
  }

  /** Puts a call at the end of the queue, urgent or not. */
  append(call: QueuedCall): void {
    this.calls.push(call);
    this.bytes += call.messageBytes;
    this.isFull = this.calls.length >= BUDGETS.queuedCalls || this.bytes >= BUDGETS.queuedCallBytes;
  }

  /** The next call that has not been cancelled. */
  shift(): QueuedCall | undefined {
    for (;;) {
      const call = this.calls.shift();
      if (call === undefined) return undefined;
      if (this.owned > 0) this.owned--;
      this.bytes -= call.messageBytes;
      this.isFull = this.calls.length >= BUDGETS.queuedCalls || this.bytes >= BUDGETS.queuedCallBytes;
      if (call.pending !== undefined && !call.ended) return call;
    }
  }

  /** The chunk is over: messages that are views of it are copied, so that they do not keep all of it in memory. */
  ownMessages(): void {
    for (; this.owned < this.calls.length; this.owned++) {
      const call = this.calls.peek(this.owned)!;
      if (call.pending !== undefined && !isAlone(call.pending)) call.pending = copyBytes(call.pending);
    }
  }

  /** A call goes to its handler (`by` 1), or one that did is over (-1). */
  countInFlight(by: 1 | -1, { messageBytes, method }: QueuedCall): void {
    if (method.isUrgent) this.urgentInFlight += by;
    this.callsInFlight += by;
    this.bytesInFlight += by * messageBytes;
    this.group.callsInFlight += by;
    this.group.callBytesInFlight += by * messageBytes;
  }
}
