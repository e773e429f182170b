// Memory that a transaction takes piece by piece and gives back all at once. It is used again by the next one: buffers made anew would
// be garbage that the collector only finds late, and memory shared with another thread stays until the collectors of both have found it.

import { EMPTY_BYTES } from "#base";
import { mappedMemory } from "../disk/mapped-memory.js";

const CHUNK_BYTES = 1 << 20;
/** Chunks that are kept: about what is written between two commits under a load of large values. */
const CHUNKS_KEPT = 32;

export class ScratchMemory {
  /** The chunk that the last piece is in. */
  chunk: Uint8Array = EMPTY_BYTES;
  private chunks: Uint8Array[] = [];
  /** Chunks in use, and what is taken of the last one. */
  private count = 0;
  private used = 0;

  /** Returns where in `chunk` the piece begins. Its content is whatever was there before. */
  take(bytes: number): number {
    while (this.used + bytes > this.chunk.length) {
      if (this.count === this.chunks.length) this.chunks.push(mappedMemory(Math.max(CHUNK_BYTES, bytes)));
      this.chunk = this.chunks[this.count++];
      this.used = 0;
    }
    const start = this.used;
    this.used += bytes;
    return start;
  }

  /** The last piece taken, of this many bytes, may be overwritten from now on. */
  giveBack(bytes: number): void {
    this.used -= bytes;
  }

  /** Everything taken may be overwritten from now on. */
  reset(): void {
    this.chunks = this.chunks.filter(({ length }) => length === CHUNK_BYTES).slice(0, CHUNKS_KEPT);
    this.chunk = EMPTY_BYTES;
    this.count = 0;
    this.used = 0;
  }
}
