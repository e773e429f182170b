// The answer to a range that may take more than one turn of the event loop. Each step reads one slice, and writes it to one of three
// outputs:
//
//   MessageAnswer   a message that is built in memory, and only measured once it has become too long for that
//   PiecesAnswer    such a long message, read again and sent in pieces at the pace of its client
//   StreamAnswer    the messages of a RangeStream, at the pace of its client
//
// All of an answer shows one revision.

import { type Task, WireWriter } from "#base";
import type { RangeSource } from "#mvcc";
import type { RangeRequest } from "#proto";
import type { CallObserver } from "#rpc";
import { RANGE_PIECE_BYTES } from "../../limits.js";
import { failWith, type Unauthorized } from "../call.js";
import type { Ranges } from "./ranges.js";

/** What a step has read of an answer that is sent at once. It is empty between steps, so all such answers share it. */
export const slice = new WireWriter(2 * RANGE_PIECE_BYTES);

export abstract class RangeAnswer implements Task, CallObserver {
  /** The rights by which the range was permitted. */
  protected epoch: number;
  private source: RangeSource | undefined = undefined;
  private isOver = false;

  constructor(
    protected readonly ranges: Ranges,
    private readonly client: Unauthorized<unknown>,
    protected request: RangeRequest,
    private readonly sliceBytes: number,
  ) {
    this.epoch = ranges.responder.authorizer.epoch;
  }

  get owner(): object | undefined {
    return this.client.connectionSlot;
  }

  /** Begins to read. What is read goes where `write` finds it. */
  protected abstract open(): RangeSource;
  /** Takes the slice that was read. @returns whether the client has room for another one */
  protected abstract write(isLast: boolean): boolean;

  /** A step in a later event-loop iteration, whose time nobody else charges to the client. */
  step(keysMax: number): boolean {
    const { clock } = this.ranges;
    const beganMs = clock.now();
    const hasMore = this.advance(keysMax);
    this.client.meter?.onWorked(clock.now() - beganMs);
    return hasMore;
  }

  /** Reads and writes one slice. @returns whether more can be done now */
  advance(keysMax: number): boolean {
    if (this.isOver || this.client.cancelled) return this.end();
    this.source ??= this.open();
    const isLast = this.source.step(keysMax, this.sliceBytes);
    const refusal = this.source.error ?? this.ranges.responder.authorizer.epochRefusal(this.epoch);
    if (refusal !== undefined) {
      slice.reset();
      failWith(this.client, refusal);
      return this.end();
    }
    const hasRoom = this.write(isLast);
    return isLast ? this.end() : hasRoom;
  }

  /** Gives up what was read. The next step begins again, at a newer revision. */
  giveUp(): void {
    this.source = undefined;
  }

  private end(): false {
    this.isOver = true;
    this.giveUp();
    return false;
  }

  onDrain(): void {
    this.ranges.sending.add(this);
  }

  onCancel(): void {
    this.end();
  }
}
