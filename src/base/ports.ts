// The ports: everything that a member reaches outside its own memory. The product binds them to Node (storage has
// the Disk, rpc the Clock, embed the Logger), the simulator to its virtual world. Nothing but their bindings may touch the real thing.

/** A running timer; opaque to its owner. */
export type Timer = unknown;

/** Time. Two clocks: one that never goes back, for durations; one that tells the hour and may jump. */
export interface Clock {
  /** Milliseconds on a clock that never goes backwards, with fractions. Its zero means nothing. */
  now(): number;
  /** Milliseconds since 1970 by the wall clock. */
  wallTime(): number;
  /** Calls `callback` once, at least `delayMs` from now. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /** Without effect if it has run, and for undefined. */
  clearTimer(timer: Timer): void;
  /** Calls `callback` in the next turn of the event loop: whatever input is ready by then comes first. */
  setNext(callback: () => void): void;
}

/** What a failed file operation throws. `code` is the system's (ENOSPC, EIO, ENOENT, EEXIST, EACCES, …). */
export class DiskError extends Error {
  override readonly name = "DiskError";

  constructor(
    readonly code: string,
    readonly operation: string,
    readonly path: string,
    cause?: unknown,
  ) {
    super(`${operation} ${path}: ${code}`, cause === undefined ? undefined : { cause });
  }

  /** The disk, or what this user may take of it, is full. */
  get isFull(): boolean {
    return this.code === "ENOSPC" || this.code === "EDQUOT";
  }
}

export function isFullDisk(error: unknown): error is DiskError {
  return error instanceof DiskError && error.isFull;
}

/** "r" read; "r+" read and write, must exist; "w+" create or truncate; "wx+" create, must not exist. */
export type OpenMode = "r" | "r+" | "w+" | "wx+";

export interface FileStat {
  readonly size: number;
  /** Permission bits, for example 0o600. */
  readonly mode: number;
  readonly isDirectory: boolean;
  readonly modifiedMs: number;
  /** How many names the file has. Absent where it can have only one. */
  readonly links?: number;
}

/** A long file is synced each time that so much of it is written. Left to itself the system writes gigabytes at once, and the log's syncs wait behind
 *  them. */
export const UNSYNCED_BYTES_MAX = 2 << 20;

/**
 * An open file whose writes never block the event loop. Positions are byte offsets from the start. Every
 * failure is a `DiskError`.
 */
export interface AsyncFile {
  readonly path: string;
  /** True if writes bypass the page cache (see `Disk.openDirect`). */
  readonly isDirect?: boolean;
  /**
   * Reads `length` bytes, or fewer at the end of the file. The result belongs to the caller.
   * @param memory a buffer to read into, instead of a new one
   */
  read(position: number, length: number, memory?: Uint8Array): Promise<Uint8Array>;
  /** Reads into `target` at offset `at`. Returns the number of bytes read, fewer only at the end of the file. */
  readSync(position: number, target: Uint8Array, at: number, length: number): number;
  /** Writes all of `bytes`, which must not change until the promise settles. */
  write(position: number, bytes: Uint8Array): Promise<void>;
  /** fdatasync: makes the data durable, and the size that is needed to read it back. */
  datasync(): Promise<void>;
  /** fsync: makes data and metadata durable. */
  sync(): Promise<void>;
  truncate(size: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** An open file that also has blocking writes. Only worker threads and offline tools may use them. */
export interface DiskFile extends AsyncFile {
  /** The file descriptor, by which another thread can read the file too. Absent for files in memory. */
  readonly descriptor?: number;
  writeSync(position: number, bytes: Uint8Array): void;
  datasyncSync(): void;
}

/** A held lock; released by `release` or by the end of the process. */
export interface DiskLock {
  release(): Promise<void>;
}

/** Files and directories. Every failure is a `DiskError`; `stat` alone answers undefined for what is not there. */
export interface Disk {
  open(path: string, mode: OpenMode, permissions?: number): Promise<DiskFile>;
  /**
   * Opens a WAL segment for appending. Writes bypass the page cache where the system allows it, and still need
   * their fsync. A write may put zeros anywhere after its end, and may extend the file by up to 4 KiB more than
   * its length. Only one write may be in flight.
   */
  openDirect?(path: string): Promise<AsyncFile>;
  /** Creates the directory and its missing parents; existing ones are left as they are. */
  makeDirectory(path: string, permissions?: number): Promise<void>;
  /** Names (not paths) in the directory, sorted. */
  list(path: string): Promise<string[]>;
  stat(path: string): Promise<FileStat | undefined>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file; a file that is not there is no error. */
  remove(path: string): Promise<void>;
  /** Removes a directory and all below it; what is not there is no error. */
  removeTree(path: string): Promise<void>;
  /** Gives the file its space, all zeros, without writing it. False if this disk or system does not do that. */
  allocate?(path: string, bytes: number): Promise<boolean>;
  /** How many more bytes this process can write to the disk that holds `path`. */
  freeBytes(path: string): Promise<number>;
  /** Makes creations, renames and removals in this directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** Takes an exclusive lock on the file at `path` (created if missing), or undefined when another process holds it. */
  lock(path: string): Promise<DiskLock | undefined>;
}

export type LogLevel = "debug" | "info" | "warn" | "error" | "fatal";

/** Structured logs: a fixed message text and fields. The message texts that operators wait for are etcd's. */
export interface Logger {
  isEnabled(level: LogLevel): boolean;
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
  error(message: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** Drops everything. */
export const SILENT: Logger = {
  isEnabled: () => false,
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
};
