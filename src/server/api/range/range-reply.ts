// The base class for range responses that may take more than one event-loop iteration. Each step reads one
// slice of keys and passes it to a subclass:
//
//   MessageReply  builds one message in memory, or only measures it once it is too long for that
//   ChunkedReply  reads such a long message again, and sends it in chunks at the client's pace
//   StreamReply   sends the messages of a RangeStream at the client's pace
//
// The whole response reflects a single revision.

import { WireWriter } from "#base";
import type { Account, Task } from "#fairness";
import type { RangeSource } from "#mvcc";
import type { RangeRequest, RpcError } from "#proto";
import type { CallObserver } from "#rpc";
import { accountOf } from "../../clients/session.js";
import { RANGE_CHUNK_BYTES } from "../../limits.js";
import { failWith, type Unauthorized } from "../call.js";
import type { Ranges } from "./ranges.js";

/** Holds what one step has read until it is sent. It is empty between steps, so all responses share it. */
export const slice = new WireWriter(2 * RANGE_CHUNK_BYTES);

export abstract class RangeReply implements Task, CallObserver {
  /** The auth revision at which the range was authorized, or 0 if a later one does not matter. */
  protected epoch: number;
  protected source: RangeSource | undefined = undefined;
  private isOver = false;

  constructor(
    protected readonly ranges: Ranges,
    protected readonly client: Unauthorized<unknown>,
    protected request: RangeRequest,
    private readonly sliceBytes: number,
  ) {
    this.epoch = ranges.responder.authorizer.epoch;
  }

  get account(): Account {
    return accountOf(this.client);
  }

  /** Opens the reader. It must write into the buffer that `write` consumes. */
  protected abstract open(): RangeSource;
  /** Consumes the slice that was just read, and returns whether the client can accept another one. */
  protected abstract write(isLast: boolean): boolean;

  /** Runs a step in a later event-loop iteration, and charges its CPU time to the client. */
  step(keysMax: number): boolean {
    const { clock } = this.ranges;
    const beganMs = clock.now();
    const hasMore = this.advance(keysMax);
    this.client.meter?.onWorked(clock.now() - beganMs);
    return hasMore;
  }

  /** Reads and writes one slice, and returns whether another step can follow immediately. */
  advance(keysMax: number): boolean {
    if (this.isOver || this.client.cancelled) return this.end();
    this.source ??= this.open();
    const isLast = this.source.step(keysMax, this.sliceBytes);
    const rejection = this.source.error ?? this.authorizeAgain();
    if (rejection !== undefined) {
      slice.reset();
      failWith(this.client, rejection);
      return this.end();
    }
    const hasRoom = this.write(isLast);
    return isLast ? this.end() : hasRoom;
  }

  /** Returns an error if a change of users or roles has taken the permission for this range away. */
  private authorizeAgain(): RpcError | undefined {
    const { authorizer } = this.ranges.responder;
    if (this.epoch === 0 || this.epoch === authorizer.epoch) return undefined;
    this.epoch = authorizer.epoch;
    return authorizer.requestRejection(this.client, this.request);
  }

  /** Discards what was read. The next step starts over, at a newer revision. */
  giveUp(): void {
    this.source = undefined;
  }

  private end(): false {
    this.isOver = true;
    this.giveUp();
    return false;
  }

  onCancel(): void {
    this.end();
  }
}
