// What the answers to all ranges share. At most RANGES_AT_ONCE answers are built at a time, and as many again for
// connections that have no other; the others wait, and hold nothing but their
// request. Those that are sent hold one slice in turn, however many clients read slowly.

import { type Clock, Lane, Pool, WireWriter } from "#base";
import type { Store } from "#mvcc";
import { ANSWER_BUFFERS_MAX, RANGE_SLICE_KEYS, RANGES_AT_ONCE, WHOLE_ANSWER_BYTES } from "../../limits.js";
import type { Responder } from "../responder.js";

export class Ranges {
  readonly buffers: AnswerBuffers;
  /** Answers that are built, or measured. */
  readonly building: Lane;
  /** Answers whose clients take more. The transport bounds them: a connection has at most `callsInFlight` calls. */
  readonly sending: Lane;

  constructor(
    readonly store: Store,
    readonly responder: Pick<Responder, "authorizer" | "begin">,
    readonly clock: Clock,
  ) {
    this.buffers = new AnswerBuffers(clock);
    this.building = new Lane(clock, { tasks: RANGES_AT_ONCE, budget: RANGE_SLICE_KEYS });
    this.sending = new Lane(clock, { tasks: Number.POSITIVE_INFINITY, budget: RANGE_SLICE_KEYS });
  }
}

// Buffers in which long answers are built. One is lent to the transport with its answer, and comes back when the client has it. A new
// one would have to grow by copying, which costs more than the range itself; those that a burst has left behind are soon freed.

const SMALLEST_BYTES = 64 * 1024;
const TRIM_MS = 500;

export class AnswerBuffers {
  private readonly free = new Pool(() => this.create(), ANSWER_BUFFERS_MAX);
  /** How many there are, lent ones included. Those that were lost with a connection count until no range has been read for a while. */
  private count = 0;
  private isUsed = false;
  private isTrimScheduled = false;

  constructor(private readonly clock: Clock) {}

  /** Whether a buffer may go to the transport: if not, its answer is copied, and the buffer is there for the next range. */
  get mayLend(): boolean {
    return this.free.length > 0 || this.count < ANSWER_BUFFERS_MAX;
  }

  /** An empty buffer. */
  acquire(): WireWriter {
    const out = this.free.acquire();
    this.isUsed = true;
    out.reset();
    return out;
  }

  giveBack(out: WireWriter): void {
    const isKept = out.buf.length <= WHOLE_ANSWER_BYTES && this.free.giveBack(out);
    if (!isKept) this.count--;
  }

  private create(): WireWriter {
    this.count++;
    this.scheduleTrim();
    return new WireWriter(SMALLEST_BYTES);
  }

  private scheduleTrim(): void {
    if (this.isTrimScheduled) return;
    this.isTrimScheduled = true;
    this.clock.setTimer(TRIM_MS, () => this.trim());
  }

  private trim(): void {
    this.isTrimScheduled = false;
    this.count -= this.free.trim();
    if (!this.isUsed && this.free.length === 0) this.count = 0;
    this.isUsed = false;
    if (this.count > 0) this.scheduleTrim();
  }
}
