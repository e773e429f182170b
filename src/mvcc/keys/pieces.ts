// The memory of the key index in pieces. A member that stops can save them, so that its next start need not read every revision.
// Each part has a `save`, which gives views of its memory, and a `load`, which takes them back in the same order.

/** The memory that `save` has shown, read back: every piece has a buffer of its own, which the index goes on to use. */
export class Pieces {
  private readonly buffers: Iterator<ArrayBuffer>;

  constructor(buffers: readonly ArrayBuffer[]) {
    this.buffers = buffers[Symbol.iterator]();
  }

  memory(): ArrayBuffer {
    return this.buffers.next().value;
  }

  words(): Uint32Array<ArrayBuffer> {
    return new Uint32Array(this.memory());
  }

  numbers(): Float64Array<ArrayBuffer> {
    return new Float64Array(this.memory());
  }
}
