// A file whose writes go straight to the disk (O_DIRECT). A log is synced after each write and read only at a start, so the system's cache gives it
// nothing: it takes memory from the database, and to fill it and write it back takes longer than the write itself.
//
// Such a write has to be whole blocks, from memory that begins at a page. So it begins with what its first block has already, which is kept from the
// write before, and ends in zeros. The disk gets the same blocks as from the cache.
//
// A sync into space that was never written changes metadata too, so a short write takes half as long again. While writes are short, one
// of them now and then goes on with zeros, into which the next ones go. Long writes would gain little, and the disk would write everything twice.

import { assert, copyInto, DiskError } from "#base";
import { mappedMemory } from "./mapped-memory.js";
import { NodeFile } from "./node-file.js";

/** O_DIRECT takes whole blocks of this size. */
export const BLOCK_BYTES = 4096;
/** Written at a time. Memory that short writes never touch costs nothing. */
const MEMORY_BYTES = 4 << 20;
/** Writes are short below this average, in which the newest one has this weight. */
const SHORT_BYTES = 8 * 1024;
const GAIN = 1 / 32;
/** The write that takes them along is about a millisecond late. */
const ZEROS_AHEAD_BYTES = 256 * 1024;

assert(
  SHORT_BYTES / GAIN + ZEROS_AHEAD_BYTES < MEMORY_BYTES / 2,
  "a write that gets zeros has room for them",
);

/** Of a file that was closed, for the next one: fresh memory costs a page fault for each block. */
let spare: Uint8Array | undefined;

export class DirectFile extends NodeFile {
  /** False once the file system has refused a write, as one with larger blocks does. */
  isDirect = true;
  private memory: Uint8Array | undefined;
  /** Where the last write ended. The memory begins with the bytes before that in its block. */
  private end = 0;
  /** Where the last zeros end that were written ahead. */
  private zerosEnd = 0;
  /** At first above the limit: the few writes of a start get no zeros. */
  private averageBytes = 2 * SHORT_BYTES;

  /** @param direct the same file, opened with O_DIRECT */
  constructor(
    path: string,
    fd: number,
    private readonly direct: NodeFile,
  ) {
    super(path, fd);
  }

  override async write(position: number, bytes: Uint8Array): Promise<void> {
    for (let done = 0; done < bytes.length; done = this.end - position) {
      if (!this.isDirect) return super.write(position + done, bytes.subarray(done));
      const at = position + done;
      const blocks = this.blocksOf(at, bytes, done);
      await this.direct
        .write(at - (at % BLOCK_BYTES), blocks)
        .catch((error: unknown) => this.onRefused(error, at));
      this.keepLastBlock(blocks, at);
    }
  }

  override writeSync(position: number, bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length; done = this.end - position) {
      if (!this.isDirect) return super.writeSync(position + done, bytes.subarray(done));
      const at = position + done;
      const blocks = this.blocksOf(at, bytes, done);
      try {
        this.direct.writeSync(at - (at % BLOCK_BYTES), blocks);
      } catch (error) {
        this.onRefused(error, at);
      }
      this.keepLastBlock(blocks, at);
    }
  }

  override truncate(size: number): Promise<void> {
    this.end = 0;
    return super.truncate(size);
  }

  override async close(): Promise<void> {
    spare = this.memory ?? spare;
    this.memory = undefined;
    await this.direct.close().finally(() => super.close());
  }

  /** The blocks that put as many of the bytes from `start` on at `position` as the memory holds. Moves `end` behind those. */
  private blocksOf(position: number, bytes: Uint8Array, start: number): Uint8Array {
    this.memory ??= takeMemory();
    const { memory } = this;
    const before = position % BLOCK_BYTES;
    if (position !== this.end) memory.fill(0, this.readSync(position - before, memory, 0, before), before);
    const count = Math.min(bytes.length - start, MEMORY_BYTES - before);
    const whole = Math.ceil((before + count) / BLOCK_BYTES) * BLOCK_BYTES;
    const length = whole + this.zerosAhead(position - before + whole, count);
    copyInto(memory, before, bytes, start, start + count);
    memory.fill(0, before + count, length);
    this.end = position + count;
    return new Uint8Array(memory.buffer, 0, length);
  }

  /** How many zeros go behind a write of `count` bytes whose last block ends at `end`. They never make the file longer. */
  private zerosAhead(end: number, count: number): number {
    this.averageBytes += (count - this.averageBytes) * GAIN;
    if (end <= this.zerosEnd || this.averageBytes >= SHORT_BYTES) return 0;
    const size = this.sizeSync();
    this.zerosEnd = Math.max(end, Math.min(end + ZEROS_AHEAD_BYTES, size - (size % BLOCK_BYTES)));
    return this.zerosEnd - end;
  }

  /** Moves the block in which the write from `position` has ended to the front. */
  private keepLastBlock(blocks: Uint8Array, position: number): void {
    const last = (Math.floor(this.end / BLOCK_BYTES) - Math.floor(position / BLOCK_BYTES)) * BLOCK_BYTES;
    if (last > 0) blocks.copyWithin(0, last, last + BLOCK_BYTES);
  }

  /** Has the write at `position` repeated through the cache if the file system takes no direct ones. Throws any other error. */
  private onRefused(error: unknown, position: number): void {
    this.end = 0;
    if (!(error instanceof DiskError && error.code === "EINVAL")) throw error;
    this.isDirect = false;
    this.end = position;
  }
}

function takeMemory(): Uint8Array {
  const memory = spare ?? mappedMemory(MEMORY_BYTES);
  spare = undefined;
  return memory;
}
