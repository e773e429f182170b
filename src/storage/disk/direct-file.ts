// A WAL segment whose writes bypass the page cache (O_DIRECT). The WAL is fsynced after each write and read
// only at startup, so caching it gains nothing: it takes memory from the database, and filling the cache and
// writing it back takes longer than the direct write.
//
// Each direct write includes its fdatasync (O_DSYNC). Both then take one trip to the thread pool instead of
// two, and `datasync` has work only after something else has changed the file.
//
// A direct write must consist of whole blocks, in page-aligned memory. Each write therefore starts with the
// bytes that its first block already holds, which are kept from the previous write, and is padded with zeros.
// The disk receives the same blocks as it would from the page cache.
//
// An fsync of space that was never written also changes metadata, which makes a short write slower. While
// writes are short, one of them now and then appends extra zeros for the following ones to overwrite. Long
// writes would gain little from that, and the disk would write everything twice.

import { type AsyncFile, assert, copyInto, DiskError } from "#base";
import { mappedMemory } from "./mapped-memory.js";

/** O_DIRECT takes whole blocks of this size. */
export const BLOCK_BYTES = 4096;
/** The most that is written at a time. Memory that short writes never touch costs nothing. */
const MEMORY_BYTES = 4 << 20;
/**
 * Writes count as short while their moving average is below this size. The newest write has the weight GAIN.
 */
const SHORT_BYTES = 8 * 1024;
const GAIN = 1 / 32;
/** Appending these zeros delays one write by about a millisecond. */
const ZEROS_AHEAD_BYTES = 256 * 1024;

assert(
  SHORT_BYTES / GAIN + ZEROS_AHEAD_BYTES < MEMORY_BYTES / 2,
  "a short write and its zeros fit the buffer",
);

/** The buffer of a closed file, kept for the next one: fresh memory costs a page fault for each block. */
let spare: Uint8Array | undefined;

export class DirectFile implements AsyncFile {
  /** False once the file system has rejected a direct write, as one with larger blocks does. */
  isDirect = true;
  readonly path: string;
  private memory: Uint8Array | undefined;
  /** The position whose block, up to that position, is at the start of `memory`; undefined if none is. */
  private keptEnd: number | undefined;
  /** Where the zeros end that were last written ahead. */
  private zerosEnd = 0;
  /** Starts above the limit, so that the few writes of a startup get no zeros. */
  private averageBytes = 2 * SHORT_BYTES;
  /**
   * Whether the file may have changes that are not durable. Nothing is known about a file that was just
   * opened.
   */
  private needsSync = true;

  /**
   * @param buffered the file, opened in the ordinary way
   * @param direct the same file, opened with O_DIRECT and O_DSYNC on a file system that honors it (dsync.ts)
   */
  constructor(
    private readonly buffered: AsyncFile,
    private readonly direct: Pick<AsyncFile, "write" | "close">,
  ) {
    this.path = buffered.path;
  }

  /** Appends at `position`. What the file holds after the new bytes may be replaced by zeros. */
  async write(position: number, bytes: Uint8Array): Promise<void> {
    let done = 0;
    try {
      while (done < bytes.length && this.isDirect)
        done += await this.writeBlocks(position + done, bytes.subarray(done));
    } catch (error) {
      if (!(error instanceof DiskError && error.code === "EINVAL")) throw error;
      this.isDirect = false;
    }
    if (done === bytes.length) return;
    this.needsSync = true;
    await this.buffered.write(position + done, bytes.subarray(done));
  }

  read(position: number, length: number, memory?: Uint8Array): Promise<Uint8Array> {
    return this.buffered.read(position, length, memory);
  }

  readSync(position: number, target: Uint8Array, at: number, length: number): number {
    return this.buffered.readSync(position, target, at, length);
  }

  async datasync(): Promise<void> {
    if (!this.needsSync) return;
    await this.buffered.datasync();
    this.needsSync = false;
  }

  sync(): Promise<void> {
    return this.buffered.sync();
  }

  size(): Promise<number> {
    return this.buffered.size();
  }

  async isInPlace(): Promise<boolean> {
    return (await this.buffered.isInPlace?.()) ?? true;
  }

  truncate(size: number): Promise<void> {
    this.keptEnd = undefined;
    this.needsSync = true;
    return this.buffered.truncate(size);
  }

  async close(): Promise<void> {
    spare = this.memory ?? spare;
    this.memory = undefined;
    await this.direct.close().finally(() => this.buffered.close());
  }

  /** Writes as many of the bytes as the buffer holds, and returns their number. */
  private async writeBlocks(position: number, bytes: Uint8Array): Promise<number> {
    this.memory ??= acquireBuffer();
    const { memory } = this;
    const before = position % BLOCK_BYTES;
    const start = position - before;
    if (before > 0 && position !== this.keptEnd)
      memory.fill(0, (await this.buffered.read(start, before, memory)).length, before);
    this.keptEnd = undefined;

    const count = Math.min(bytes.length, MEMORY_BYTES - before);
    let length = Math.ceil((before + count) / BLOCK_BYTES) * BLOCK_BYTES;
    this.averageBytes += (count - this.averageBytes) * GAIN;
    if (start + length > this.zerosEnd && this.averageBytes < SHORT_BYTES)
      length += await this.zerosAfter(start + length);
    copyInto(memory, before, bytes, 0, count);
    memory.fill(0, before + count, length);
    await this.direct.write(start, new Uint8Array(memory.buffer, 0, length));

    const lastBlock = Math.floor((before + count) / BLOCK_BYTES) * BLOCK_BYTES;
    if (lastBlock > 0) memory.copyWithin(0, lastBlock, lastBlock + BLOCK_BYTES);
    this.keptEnd = position + count;
    return count;
  }

  /**
   * Returns how many zeros to append to a write whose last block ends at `end`. They never extend the file.
   */
  private async zerosAfter(end: number): Promise<number> {
    const size = await this.size();
    this.zerosEnd = Math.max(end, Math.min(end + ZEROS_AHEAD_BYTES, size - (size % BLOCK_BYTES)));
    return this.zerosEnd - end;
  }
}

function acquireBuffer(): Uint8Array {
  const memory = spare ?? mappedMemory(MEMORY_BYTES);
  spare = undefined;
  return memory;
}
