// Queues the incoming messages of one connection's streaming gRPC calls. The first few messages of each
// socket read are delivered as they are parsed. The others wait here until it is this connection's turn
// again, so a client that sends thousands of watch requests at once delays other clients no more than a flood
// of calls does.
//
// The connection is not read while messages wait, which bounds their number.

import { copyBytes, Ring } from "#base";
import { BUDGETS } from "../budgets.js";

/** What the inbox needs of a streaming call. */
export interface InboxCall {
  /** How many of its messages wait. Only the inbox changes it. */
  waitingMessages: number;
  handleMessage(message: Uint8Array): void;
  /** Its last waiting message has been delivered. */
  onCaughtUp(): void;
}

export class StreamInbox {
  private readonly waiting = new Ring<{ readonly call: InboxCall; readonly message: Uint8Array }>(4);
  private deliveredInChunk = 0;

  get length(): number {
    return this.waiting.length;
  }

  /** Delivers the message now or queues a copy. The messages of one call stay in order. */
  receive(call: InboxCall, message: Uint8Array): void {
    if (call.waitingMessages === 0 && this.deliveredInChunk++ < BUDGETS.promptMessages)
      return call.handleMessage(message);
    call.waitingMessages++;
    this.waiting.push({ call, message: copyBytes(message) });
  }

  onChunkEnd(): void {
    this.deliveredInChunk = 0;
  }

  /** Delivers the oldest waiting message, which must exist. */
  deliverNext(): void {
    const { call, message } = this.waiting.shift()!;
    call.handleMessage(message);
    if (--call.waitingMessages === 0) call.onCaughtUp();
  }
}
