// The FIFO queue of responses that have not yet been sent on a watch stream. It consists of two parallel ring
// buffers, for receivers and for responses, so queueing a shared response for another watcher allocates
// nothing. Consecutive entries with the same response, as when one event matches many watchers of a stream,
// count only once toward the queue's size in bytes.

import { Ring, varintSize, type WireWriter } from "#base";
import type { Response } from "./response.js";

/** A watch ID: an int64 that is chosen by the client or assigned by the stream. */
export type WatchId = bigint;

/** The ID used for rejected create requests and for responses that apply to the whole stream. */
export const NO_WATCH: WatchId = -1n;

/** The addressee of a response: a watcher, or the stream as a whole. */
export class Receiver {
  /** The ID as a number if it is small, as nearly all are. Otherwise -1. */
  private readonly smallId: number;

  constructor(
    readonly id: WatchId,
    readonly fragment: boolean,
  ) {
    this.smallId = id >= 0n && id < 0x10000000n ? Number(id) : -1;
  }

  /** The number of bytes that `writeId` appends. */
  get idSize(): number {
    if (this.smallId === 0) return 0;
    if (this.smallId > 0) return 1 + varintSize(this.smallId);
    return 1 + (this.id < 0n ? 10 : varintSize(Number(this.id)));
  }

  /** Appends WatchResponse.watch_id, which is omitted for ID 0. */
  writeId(out: WireWriter): void {
    if (this.smallId === 0) return;
    out.byte(0x10);
    if (this.smallId > 0) out.varint(this.smallId);
    else out.bigint(this.id);
  }
}

export class ResponseQueue {
  private readonly receivers = new Ring<Receiver>(8);
  private readonly responses = new Ring<Response>(8);
  private last: Response | undefined = undefined;
  /** The size of the queued responses. Consecutive entries with the same response count once. */
  bytes = 0;

  get length(): number {
    return this.responses.length;
  }

  push(receiver: Receiver, response: Response): void {
    this.receivers.push(receiver);
    this.responses.push(response);
    response.holders++;
    if (response !== this.last) this.bytes += response.cost;
    this.last = response;
  }

  /** The oldest response, or undefined when there is none. */
  get first(): Response | undefined {
    return this.responses.peek();
  }

  get firstReceiver(): Receiver | undefined {
    return this.receivers.peek();
  }

  /** Like `bytes`, but each response is divided between all queues that hold it. */
  get proportionalBytes(): number {
    let bytes = 0;
    for (let i = 0; i < this.length; i++) {
      const { cost, holders } = this.responses.peek(i)!;
      bytes += cost / holders;
    }
    return Math.round(bytes);
  }

  /** Returns the responses that `others` lacks. */
  without(others: ReadonlySet<Response>): Set<Response> {
    const own = new Set<Response>();
    for (let i = 0; i < this.length; i++) {
      const response = this.responses.peek(i)!;
      if (!others.has(response)) own.add(response);
    }
    return own;
  }

  /** Removes the responses that `keeps` rejects. It sees them in order. */
  filter(keeps: (receiver: Receiver, response: Response, index: number) => boolean): void {
    this.bytes = 0;
    this.last = undefined;
    for (let i = 0, { length } = this; i < length; i++) {
      const receiver = this.receivers.shift()!;
      const response = this.responses.shift()!;
      response.holders--;
      if (keeps(receiver, response, i)) this.push(receiver, response);
    }
  }

  /** Removes the oldest response. */
  drop(): void {
    this.receivers.shift();
    const gone = this.responses.shift();
    if (gone === undefined) return;
    gone.holders--;
    if (this.first !== gone) this.bytes -= gone.cost;
    if (this.length === 0) this.last = undefined;
  }
}
