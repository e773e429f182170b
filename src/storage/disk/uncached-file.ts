// A second way to an open file, past the system's cache (O_DIRECT), for gigabytes that are read or written once. In the cache they would take the
// place of pages that requests need. A virtual machine that hands freed memory back to its host also stalls its disk meanwhile, and so the log.

import { close, constants, fstatSync, open } from "node:fs";
import { totalmem } from "node:os";
import { promisify } from "node:util";
import { copyInto, type DiskFile, EMPTY_BYTES, errorCode } from "#base";
import { BLOCK_BYTES } from "./direct-file.js";
import { mappedMemory } from "./mapped-memory.js";
import { NodeFile } from "./node-file.js";

/** Read at a time, since the system reads nothing ahead for such a file. A walk begins with little, and doubles that while it goes on in order. */
const WINDOW_BYTES = 1 << 20;
const WINDOW_BYTES_MIN = 1 << 16;

/** Whether the cache cannot hold a file. One that it can hold is better read from there: that may spare the disk all of it. */
export function exceedsMemory(bytes: number): boolean {
  return bytes > Math.min(totalmem(), process.constrainedMemory?.() || Number.POSITIVE_INFINITY);
}

/**
 * `file` past the cache; undefined where the system or the disk has no such way, or the path names another file by now.
 * It is closed by itself, before `file`.
 */
export async function openUncached(file: DiskFile, mode: "r" | "w"): Promise<DiskFile | undefined> {
  const { O_DIRECT, O_RDONLY, O_WRONLY } = constants;
  const { descriptor, path } = file;
  if (descriptor === undefined || O_DIRECT === undefined) return undefined;
  // File systems refuse it with many codes. What is wrong with the file itself shows through the cache too.
  const direct = await promisify(open)(path, O_DIRECT | (mode === "r" ? O_RDONLY : O_WRONLY)).catch(() => {});
  if (direct === undefined) return undefined;
  const [one, other] = [descriptor, direct].map((fd) => fstatSync(fd, { bigint: true }));
  if (one.ino === other.ino && one.dev === other.dev)
    return new UncachedFile(path, descriptor, new NodeFile(path, direct));
  await promisify(close)(direct);
  return undefined;
}

/** `file` for one pass over all of it: past the cache if that cannot hold it. As `openUncached`. */
export async function openForPass(file: DiskFile): Promise<DiskFile | undefined> {
  return exceedsMemory(await file.size()) ? openUncached(file, "r") : undefined;
}

/** Has `pass` read all of `file`, as `openForPass` gives it. */
export async function readThrough<T>(file: DiskFile, pass: (file: DiskFile) => T | Promise<T>): Promise<T> {
  const uncached = await openForPass(file);
  try {
    return await pass(uncached ?? file);
  } finally {
    await uncached?.close();
  }
}

/**
 * One call at a time, and what is read must not change. O_DIRECT takes whole blocks only, from memory that begins at a page; whatever it refuses
 * goes through the cache.
 */
export class UncachedFile extends NodeFile {
  private readonly memory = mappedMemory(WINDOW_BYTES);
  /** The bytes that were read last, and their position. */
  private window = EMPTY_BYTES;
  private start = 0;
  private ahead = WINDOW_BYTES_MIN;
  /** Where the last read through the cache ended. */
  private strayEnd = Number.POSITIVE_INFINITY;

  /** @param direct the same file, opened with O_DIRECT */
  constructor(
    path: string,
    fd: number,
    private readonly direct: NodeFile,
  ) {
    super(path, fd);
  }

  override async read(position: number, length: number, memory?: Uint8Array): Promise<Uint8Array> {
    const target = memory ?? new Uint8Array(length);
    let done = this.copyFromWindow(position, target, 0, length);
    while (done < length) {
      const start = this.moveTo(position + done);
      this.window = await this.direct.read(start, WINDOW_BYTES, this.memory).catch((error: unknown) => {
        expectRefusal(error);
        return super.read(start, WINDOW_BYTES, this.memory);
      });
      const count = this.copyFromWindow(position + done, target, done, length - done);
      if (count === 0) break;
      done += count;
    }
    return target.subarray(0, done);
  }

  /** A walk over a tree strays now and then, as for a branch page. Such reads go through the cache, and the window stays where it is. */
  override readSync(position: number, target: Uint8Array, at: number, length: number): number {
    let done = this.copyFromWindow(position, target, at, length);
    while (done < length) {
      const from = position + done;
      const goesOn = isSoonAfter(from, this.start + this.window.length);
      if (!goesOn && !isSoonAfter(from, this.strayEnd)) {
        this.strayEnd = position + length;
        return done + super.readSync(from, target, at + done, length - done);
      }
      this.ahead = goesOn ? Math.min(2 * this.ahead, WINDOW_BYTES) : WINDOW_BYTES_MIN;
      this.fillSync(this.moveTo(from), this.ahead);
      const count = this.copyFromWindow(from, target, at + done, length - done);
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  override async write(position: number, bytes: Uint8Array): Promise<void> {
    await this.direct.write(position, bytes).catch((error: unknown) => {
      expectRefusal(error);
      return super.write(position, bytes);
    });
  }

  override close(): Promise<void> {
    return this.direct.close();
  }

  /** Copies what the window has of these bytes, from their beginning. @returns how many */
  private copyFromWindow(position: number, target: Uint8Array, at: number, length: number): number {
    const from = position - this.start;
    if (from < 0 || from >= this.window.length) return 0;
    const count = Math.min(length, this.window.length - from);
    copyInto(target, at, this.window, from, from + count);
    return count;
  }

  /** Empties the window. @returns where it begins now: at the block of `position` */
  private moveTo(position: number): number {
    this.window = EMPTY_BYTES;
    this.strayEnd = Number.POSITIVE_INFINITY;
    this.start = position - (position % BLOCK_BYTES);
    return this.start;
  }

  private fillSync(start: number, length: number): void {
    const { memory } = this;
    try {
      this.window = memory.subarray(0, this.direct.readSync(start, memory, 0, length));
    } catch (error) {
      expectRefusal(error);
      this.window = memory.subarray(0, super.readSync(start, memory, 0, length));
    }
  }
}

/** So near that a read from there is likely to go on in order. */
function isSoonAfter(position: number, end: number): boolean {
  return position >= end && position - end < WINDOW_BYTES_MIN;
}

/** Throws any error but that of a call which O_DIRECT does not take. */
function expectRefusal(error: unknown): void {
  if (errorCode(error) !== "EINVAL") throw error;
}
