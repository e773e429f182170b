// Queues the incoming messages of one connection's streaming gRPC calls. The first few messages of each
// socket read are delivered as they are parsed. The others wait here until it is this connection's turn
// again, so a client that sends thousands of watch requests at once delays other clients no more than a flood
// of calls does. A new stream waits here too, as if its opening were its first message.
//
// The connection is not read while messages wait, which bounds their number. Lease renewals are among them, and
// must not wait for what the client's calls were charged. So the inbox also gets turns of its own, in which the
// streams of a client count as one more client.

import { copyBytes, Ring } from "#base";
import type { Account } from "#fairness";
import { BUDGETS } from "../budgets.js";
import type { ConnectionGroup } from "../http2/connection-group.js";

/** What the inbox needs of a streaming call. */
export interface InboxCall {
  /** How many of its messages wait. Only the inbox changes it. */
  waitingMessages: number;
  dispatchOpen(): void;
  handleMessage(message: Uint8Array, isCompressed?: boolean): void;
  /** Its last waiting message has been delivered. */
  onCaughtUp(): void;
}

/** The part of `ServerConnection` that the inbox uses. */
interface InboxOwner {
  readonly account: Account;
  readonly group: Pick<ConnectionGroup, "clock" | "dispatcher">;
  readonly stopped: boolean;
  touch(): void;
}

export class StreamInbox {
  private readonly waiting = new Ring<{ call: InboxCall; message?: Uint8Array; isCompressed?: boolean }>(4);
  private deliveredInChunk = 0;
  private awaitsTurn = false;
  private charged: Account | undefined = undefined;

  constructor(private readonly owner: InboxOwner) {}

  get account(): Account {
    const client = `streams of ${this.owner.account.client}`;
    if (this.charged?.client !== client) this.charged = { client };
    return this.charged;
  }

  get length(): number {
    return this.waiting.length;
  }

  /** Queues the call of a new stream's handler. */
  open(call: InboxCall): void {
    call.waitingMessages++;
    this.waiting.push({ call });
  }

  /** Delivers the message now or queues a copy. The messages of one call stay in order. */
  receive(call: InboxCall, message: Uint8Array, isCompressed: boolean): void {
    if (!isCompressed && call.waitingMessages === 0 && this.deliveredInChunk++ < BUDGETS.promptMessages)
      return call.handleMessage(message);
    call.waitingMessages++;
    this.waiting.push({ call, message: copyBytes(message), isCompressed });
  }

  onChunkEnd(): void {
    this.deliveredInChunk = 0;
  }

  awaitTurn(): void {
    if (this.awaitsTurn) return;
    this.awaitsTurn = true;
    this.owner.group.dispatcher.add(this);
  }

  /** Delivers messages for about one quantum. Returns true if more of them wait. */
  dispatchFrom(beginMs: number): boolean {
    const { owner } = this;
    const endMs = beginMs + BUDGETS.dispatchQuantumMs;
    for (let nowMs = beginMs; ; nowMs = owner.group.clock.now()) {
      this.awaitsTurn = this.length > 0 && !owner.stopped;
      if (!this.awaitsTurn || nowMs >= endMs) break;
      this.deliverNext();
    }
    // If the inbox is empty, the flush resumes reading.
    owner.touch();
    return this.awaitsTurn;
  }

  /** Delivers the oldest waiting message, which must exist. */
  deliverNext(): void {
    const { call, message, isCompressed } = this.waiting.shift()!;
    if (message === undefined) call.dispatchOpen();
    else call.handleMessage(message, isCompressed);
    if (--call.waitingMessages === 0) call.onCaughtUp();
  }
}
