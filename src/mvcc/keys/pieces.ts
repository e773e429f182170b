// Reads back a saved key index. A member can save the index's memory as a sequence of buffers when it shuts
// down, so that its next start need not read every revision. Each part of the index has a `save` method that
// yields views of its memory, and a `load` method that consumes them in the same order.

/**
 * A reader over the saved buffers. Each must be a separate ArrayBuffer, because the index adopts it without
 * copying.
 */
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
