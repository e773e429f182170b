// Reads the segments of an archive. It reuses its buffers, because the garbage collector would let a hundred
// megabytes of dead ones pile up.

import { type FileHandle, open } from "node:fs/promises";
import { errorCode, errorText } from "#base";
import type { Mark } from "#server";
import { checkContinues, decodeSegment, type Segment, type SegmentFile } from "../archive/index.js";
import {
  BackupFileError,
  type BackupStore,
  type Identities,
  readDecoded,
  splitEncoding,
} from "../store/index.js";

/** How many segments are read ahead, to hide the latency of S3. They may total about this many bytes. */
const AHEAD_SEGMENTS = 8;
const AHEAD_BYTES = 1 << 20;
const CHUNK_BYTES = 1 << 18;

/** A segment, and the buffer of which its entries are views. */
interface Loaded {
  readonly segment: Segment;
  readonly buffer: Buffer;
}

export class SegmentReader {
  private readonly spare: Buffer[] = [];

  constructor(
    private readonly store: BackupStore,
    private readonly identities: Identities,
  ) {}

  /** Reads and verifies a segment, and returns its marks. */
  async marksOf(file: SegmentFile): Promise<readonly Mark[]> {
    const { segment, buffer } = await this.load(file);
    this.spare.push(buffer);
    return segment.marks;
  }

  /**
   * Yields the segments of a chain, and checks that each continues the one before it. The data of a segment's
   * entries is valid until the next segment is requested.
   */
  async *readChain(files: readonly SegmentFile[]): AsyncGenerator<Segment, void> {
    const ahead: Promise<Loaded>[] = [];
    let [next, bytes] = [0, 0];
    for (const [at, file] of files.entries()) {
      for (; next < files.length && ahead.length < AHEAD_SEGMENTS && bytes < AHEAD_BYTES; next++) {
        const loading = this.load(files[next]);
        // A failure is thrown below, in its turn. It does not matter if the caller stops before it.
        loading.catch(() => {});
        ahead.push(loading);
        bytes += files[next].bytes;
      }
      const { segment, buffer } = await ahead.shift()!;
      bytes -= file.bytes;
      try {
        if (at > 0) checkContinues(segment, files[at - 1]);
        yield segment;
      } finally {
        this.spare.push(buffer);
      }
    }
  }

  private async load(file: SegmentFile): Promise<Loaded> {
    let buffer = withCapacity(this.spare.pop() ?? Buffer.alloc(0), 0, file.bytes);
    let length = 0;
    for await (const chunk of this.chunksOf(file.path)) {
      buffer = withCapacity(buffer, length, length + chunk.length);
      buffer.set(chunk, length);
      length += chunk.length;
    }
    return { segment: decodeSegment(buffer.subarray(0, length), file), buffer };
  }

  private async *chunksOf(name: string): AsyncGenerator<Uint8Array, void> {
    const path = this.store.localPath(name);
    if (path === undefined || splitEncoding(name).suffix !== "")
      return yield* readDecoded(this.store, name, this.identities);
    // The store would allocate every chunk.
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    let file: FileHandle | undefined;
    try {
      file = await open(path, "r");
      for (let read = await file.read(chunk); read.bytesRead > 0; read = await file.read(chunk))
        yield chunk.subarray(0, read.bytesRead);
    } catch (error) {
      throw new BackupFileError(path, errorText(error), error, errorCode(error));
    } finally {
      await file?.close();
    }
  }
}

/** Returns `buffer`, or a larger one with the same first `used` bytes. */
function withCapacity(buffer: Buffer, used: number, bytes: number): Buffer {
  if (bytes <= buffer.length) return buffer;
  const larger = Buffer.allocUnsafeSlow(2 * bytes);
  buffer.copy(larger, 0, 0, used);
  return larger;
}
