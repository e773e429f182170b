// Carries records between two threads, through a ring of shared memory in each direction. Unlike `postMessage`,
// that allocates nothing, wakes the other thread only if it sleeps, and is bounded: a sender waits while its ring is full.
//
//   offset  size  field of a record
//        0     4  kind
//        4     4  length of the payload
//        8     8  ID of the connection, as a double
//       16        payload, padded to a multiple of 16 bytes
//
// Each ring has two counters, of the bytes that were ever written and read. They wrap around at 32 bits. A record never
// wraps around, but runs on into spare memory behind the ring.

import { assert, Ring } from "#base";
import { BUDGETS } from "../budgets.js";

const { threadRingBytes: RING_BYTES, threadRecordBytes: PAYLOAD_BYTES_MAX } = BUDGETS;
const HEADER_BYTES = 16;
const RECORDS_BYTES = RING_BYTES + HEADER_BYTES + PAYLOAD_BYTES_MAX;
/** The indexes of the counters. They are in different cache lines, because different threads write them. */
const WRITTEN = 0;
const READ = 32;
const COUNTERS_BYTES = 256;

assert((RING_BYTES & (RING_BYTES - 1)) === 0, "the counters wrap around at a multiple of the ring's size");

/** The memory of one end's outgoing and incoming ring. The other end has them in reverse. */
export type ChannelMemory = readonly [outgoing: SharedArrayBuffer, incoming: SharedArrayBuffer];

/** Receives a record. Its payload is `bytes[start, end)`, which is valid only during the call. */
export type Receiver = (kind: number, id: number, bytes: Buffer, start: number, end: number) => void;

export function newChannelMemory(): ChannelMemory {
  const bytes = COUNTERS_BYTES + RECORDS_BYTES;
  return [new SharedArrayBuffer(bytes), new SharedArrayBuffer(bytes)];
}

/** V8's own `set` is many times slower on shared memory. */
const { copy } = Buffer.prototype;

class SharedRing {
  readonly counters: Int32Array;
  readonly bytes: Buffer;
  readonly view: DataView;

  constructor(memory: SharedArrayBuffer) {
    this.counters = new Int32Array(memory, 0, COUNTERS_BYTES / 4);
    this.bytes = Buffer.from(memory, COUNTERS_BYTES);
    this.view = new DataView(memory, COUNTERS_BYTES);
  }

  /** Calls back in a later event-loop iteration, once the counter differs from `seen`. */
  onChange(counter: number, seen: number, callback: () => void): void {
    const wait = Atomics.waitAsync(this.counters, counter, seen);
    if (wait.async) void wait.value.then(callback);
    else setImmediate(callback);
  }

  advance(counter: number, value: number): void {
    Atomics.store(this.counters, counter, value);
    Atomics.notify(this.counters, counter);
  }
}

export class Channel {
  private readonly outgoing: SharedRing;
  private readonly incoming: SharedRing;
  /** This end's count of written bytes, and the other end's count of read bytes when it was last looked at. */
  private written = 0;
  private taken = 0;
  private read = 0;
  private isPublishing = false;
  /** The senders that wait for room, at most one for each connection. */
  private readonly waiting = new Ring<() => void>();

  /**
   * @param mayBlock whether the whole thread stops while its ring is full. An I/O thread does, so that the input which
   *   the main thread cannot take yet stays in the kernel. It would otherwise hold a chunk of every connection.
   */
  constructor(
    [outgoing, incoming]: ChannelMemory,
    private readonly receive: Receiver,
    private readonly mayBlock = false,
  ) {
    this.outgoing = new SharedRing(outgoing);
    this.incoming = new SharedRing(incoming);
    this.incoming.onChange(WRITTEN, this.read, this.drain);
  }

  /** Whether a record of any size fits. If not, call `awaitRoom`. */
  get hasRoom(): boolean {
    if (this.fits) return true;
    const { counters } = this.outgoing;
    this.taken = Atomics.load(counters, READ);
    while (this.mayBlock && !this.fits) {
      this.outgoing.advance(WRITTEN, this.written);
      Atomics.wait(counters, READ, this.taken);
      this.taken = Atomics.load(counters, READ);
    }
    return this.fits;
  }

  /** Whether a sender would overtake others that wait. */
  get hasWaiting(): boolean {
    return this.waiting.length > 0;
  }

  /** Calls back when there is room, after the senders that wait already. */
  awaitRoom(callback: () => void): void {
    this.waiting.push(callback);
    if (this.waiting.length === 1) this.outgoing.onChange(READ, this.taken, this.onRoom);
  }

  /** Copies `payload[start, end)` into a record. The other thread sees it once the current callback has returned. */
  send(kind: number, id: number, payload: Uint8Array, start: number, end: number): void {
    assert(this.fits && end - start <= PAYLOAD_BYTES_MAX, "a record fits into its ring");
    const { bytes, view } = this.outgoing;
    const at = this.written & (RING_BYTES - 1);
    view.setUint32(at, kind, true);
    view.setUint32(at + 4, end - start, true);
    view.setFloat64(at + 8, id, true);
    if (end > start) copy.call(payload, bytes, at + HEADER_BYTES, start, end);
    this.written = after(this.written, end - start);
    if (this.isPublishing) return;
    this.isPublishing = true;
    process.nextTick(this.publish);
  }

  private get fits(): boolean {
    return ((this.written - this.taken) | 0) + HEADER_BYTES + PAYLOAD_BYTES_MAX <= RING_BYTES;
  }

  private readonly publish = (): void => {
    this.isPublishing = false;
    this.outgoing.advance(WRITTEN, this.written);
  };

  /** A sender stays in the queue during its call, so that its next `awaitRoom` starts no second wait. */
  private readonly onRoom = (): void => {
    const { waiting } = this;
    for (; waiting.length > 0 && this.hasRoom; waiting.shift()) waiting.peek()!();
    if (waiting.length > 0) this.outgoing.onChange(READ, this.taken, this.onRoom);
  };

  /** Passes on the records that have arrived. Later ones wait for the next iteration, so that timers and Raft get theirs. */
  private readonly drain = (): void => {
    const { incoming } = this;
    const { bytes, view } = incoming;
    for (const written = Atomics.load(incoming.counters, WRITTEN); this.read !== written;) {
      const at = this.read & (RING_BYTES - 1);
      const length = view.getUint32(at + 4, true);
      const start = at + HEADER_BYTES;
      this.receive(view.getUint32(at, true), view.getFloat64(at + 8, true), bytes, start, start + length);
      this.read = after(this.read, length);
    }
    incoming.advance(READ, this.read);
    incoming.onChange(WRITTEN, this.read, this.drain);
  };
}

/** Returns a counter's value after a record with a payload of this length. */
function after(counter: number, length: number): number {
  return (counter + length + 2 * HEADER_BYTES - 1) & -HEADER_BYTES;
}
