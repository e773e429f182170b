// Reads the segments of an archive. It reuses its buffers, because the garbage collector would let a hundred
// megabytes of dead ones pile up.

import { OfflineError } from "#offline";
import type { Mark } from "#server";
import {
  ArchiveError,
  checkContinues,
  decodeSegment,
  type Segment,
  type SegmentFile,
} from "../archive/index.js";
import { BackupFileError, type BackupStore, type Identities, readDecoded } from "../store/index.js";
import type { Spool } from "./spool.js";

/** How many segments are read ahead, to hide the latency of S3. They may total about this many bytes. */
const AHEAD_SEGMENTS = 8;
const AHEAD_BYTES = 1 << 20;

/** A segment, and the buffer of which its entries are views. */
interface Loaded {
  readonly segment: Segment;
  readonly buffer: Buffer;
}

export class SegmentReader {
  private readonly spare: Buffer[] = [];
  /** The downloads in flight. A chain that is abandoned leaves those that it has begun ahead. */
  private readonly downloads = new Map<string, Promise<unknown>>();

  /** @param isReused whether the command may need a segment again, which the spool then keeps */
  constructor(
    private readonly store: BackupStore,
    private readonly identities: Identities,
    private readonly spool: Spool,
    private readonly isReused: (file: SegmentFile) => boolean,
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
    const { downloads, spool } = this;
    if (downloads.has(file.path)) await downloads.get(file.path);
    const kept = spool.sizeOf(file.path);
    const buffer = withCapacity(this.spare.pop() ?? Buffer.alloc(0), 0, kept ?? file.bytes);
    if (kept === undefined) {
      const download = this.download(file, buffer);
      downloads.set(file.path, download);
      return download.finally(() => downloads.delete(file.path));
    }
    spool.readInto(file.path, buffer);
    return { segment: decodeSegment(buffer.subarray(0, kept), file), buffer };
  }

  private async download(file: SegmentFile, initial: Buffer): Promise<Loaded> {
    let [buffer, length] = [initial, 0];
    for await (const chunk of readDecoded(this.store, file.path, this.identities)) {
      buffer = withCapacity(buffer, length, length + chunk.length);
      buffer.set(chunk, length);
      length += chunk.length;
    }
    if (this.isReused(file)) this.spool.add(file.path, buffer.subarray(0, length));
    return { segment: decodeSegment(buffer.subarray(0, length), file), buffer };
  }
}

/** A full backup has been read, and cannot be used. */
export class BadBackupError extends OfflineError {}

/**
 * Whether one file is corrupt, foreign or missing. If the location has failed instead, no other file helps. EIO
 * is how a disk or a file system with checksums reports a corrupt file.
 */
export function isFileFault(error: unknown): error is Error {
  if (error instanceof BackupFileError)
    return error.code === "ENOENT" || error.code === "EIO" || /\bis corrupt\b/.test(error.message);
  return error instanceof ArchiveError || error instanceof BadBackupError;
}

/** Returns `buffer`, or a larger one with the same first `used` bytes. */
function withCapacity(buffer: Buffer, used: number, bytes: number): Buffer {
  if (bytes <= buffer.length) return buffer;
  const larger = Buffer.allocUnsafeSlow(2 * bytes);
  buffer.copy(larger, 0, 0, used);
  return larger;
}
