// An arena allocator for a transaction's buffers, which are all released at once and reused by the next
// transaction. Fresh buffers would be garbage that is collected late, and memory that is shared with another
// thread is freed only after both threads have collected it.

import { EMPTY_BYTES } from "#base";
import { mappedMemory } from "../disk/mapped-memory.js";

const CHUNK_BYTES = 1 << 20;
/**
 * The number of chunks retained by `reset`: about what is written between two commits under a load of large
 * values.
 */
const CHUNKS_KEPT = 32;

export class ScratchMemory {
  /** The chunk that contains the latest allocation. */
  chunk: Uint8Array = EMPTY_BYTES;
  private chunks: Uint8Array[] = [];
  /** The number of chunks in use. `used` is the allocated size of the last one. */
  private count = 0;
  private used = 0;

  /** Allocates uninitialized bytes, and returns their offset in `chunk`. */
  allocate(bytes: number): number {
    while (this.used + bytes > this.chunk.length) {
      if (this.count === this.chunks.length) this.chunks.push(mappedMemory(Math.max(CHUNK_BYTES, bytes)));
      this.chunk = this.chunks[this.count++];
      this.used = 0;
    }
    const start = this.used;
    this.used += bytes;
    return start;
  }

  /** Releases the latest allocation, whose size must be `bytes`. */
  giveBack(bytes: number): void {
    this.used -= bytes;
  }

  /** Releases all allocations. */
  reset(): void {
    this.chunks = this.chunks.filter(({ length }) => length === CHUNK_BYTES).slice(0, CHUNKS_KEPT);
    this.chunk = EMPTY_BYTES;
    this.count = 0;
    this.used = 0;
  }
}
