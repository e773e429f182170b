// The interfaces ("ports") through which a member reaches everything outside its own memory: the clock, the
// disk and the logger. In production they are implemented on Node (`Disk` in storage, `Clock` in rpc,
// `Logger` in observability), and the simulator substitutes virtual ones. That keeps simulated runs
// deterministic, as long as no other code uses the real clock or disk.

/** A running timer; opaque to its owner. */
export type Timer = unknown;

/** Timers and two clocks: a monotonic one for durations, and the wall clock, which may jump. */
export interface Clock {
  /** The clock to which this one passes its calls, if any. */
  readonly wrapped?: Clock;
  /** The CPU time of this thread so far. It takes a system call. */
  cpuMs?(): number;
  /** Monotonic time in milliseconds, with fractions. The origin is arbitrary. */
  now(): number;
  /** Milliseconds since 1970 by the wall clock. */
  wallTime(): number;
  /** Calls `callback` once, at least `delayMs` from now. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /** Cancels a timer. Does nothing if the timer has already fired, or is undefined. */
  clearTimer(timer: Timer): void;
  /**
   * Calls `callback` in the next event-loop iteration, after any I/O that is ready by then. Accepting
   * connections can take a few more iterations first.
   */
  setNext(callback: () => void): void;
}

/** The error of a failed file operation. `code` is the errno name, such as ENOSPC, EIO or ENOENT. */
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

  /** True if the disk is full, or the user's disk quota is exceeded. */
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
  /** The number of hard links. Absent on disks that do not support them. */
  readonly links?: number;
}

/**
 * A large file is fsynced after every this many bytes. Otherwise the kernel would write back gigabytes at
 * once, and the WAL's fsyncs would wait behind them.
 */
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
  /**
   * Reads into `target` at offset `at`. Returns the number of bytes read, fewer only at the end of the file.
   */
  readSync(position: number, target: Uint8Array, at: number, length: number): number;
  /** Writes all of `bytes`, which must not change until the promise settles. */
  write(position: number, bytes: Uint8Array): Promise<void>;
  /** fdatasync: makes the data durable, and the size that is needed to read it back. */
  datasync(): Promise<void>;
  /** fsync: makes data and metadata durable. */
  sync(): Promise<void>;
  truncate(size: number): Promise<void>;
  size(): Promise<number>;
  /** Whether `path` still leads to this file. Absent on disks that no other program can change. */
  isInPlace?(): Promise<boolean>;
  close(): Promise<void>;
}

/** An open file that also has blocking writes. Only worker threads and offline tools may use them. */
export interface DiskFile extends AsyncFile {
  /** The file descriptor, by which another thread can read the file too. Absent for files in memory. */
  readonly descriptor?: number;
  writeSync(position: number, bytes: Uint8Array): void;
  datasyncSync(): void;
}

/** A file lock that is held until `release` is called or the process exits. */
export interface DiskLock {
  release(): Promise<void>;
}

/**
 * Files and directories. Every failure is a `DiskError`, except that `stat` returns undefined for a missing
 * path.
 */
export interface Disk {
  open(path: string, mode: OpenMode, permissions?: number): Promise<DiskFile>;
  /**
   * Opens a WAL segment for appending. Writes bypass the page cache where the system allows it, and still
   * need their fsync. A write may put zeros anywhere after its end, and may extend the file by up to 4 KiB
   * more than its length. Only one write may be in flight.
   */
  openDirect?(path: string): Promise<AsyncFile>;
  /** Creates the directory and its missing parents; existing ones are left as they are. */
  makeDirectory(path: string, permissions?: number): Promise<void>;
  /** Names (not paths) in the directory, sorted. */
  list(path: string): Promise<string[]>;
  stat(path: string): Promise<FileStat | undefined>;
  /**
   * Close `from`, and all files in it, first. On a Windows drive under WSL or Docker Desktop, a directory with
   * open files cannot be renamed, and a file that is renamed while open is missing until it is closed.
   */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file. A missing file is not an error. */
  remove(path: string): Promise<void>;
  /** Removes a directory recursively. A missing directory is not an error. */
  removeTree(path: string): Promise<void>;
  /** Preallocates zeroed space for the file without writing it. Returns false if that is not supported. */
  allocate?(path: string, bytes: number): Promise<boolean>;
  /** How many more bytes this process can write to the disk that holds `path`. */
  freeBytes(path: string): Promise<number>;
  /** Fails if no file can be created in this directory: it is gone, replaced or read-only, or lacks inodes. */
  checkWritable?(directory: string): Promise<void>;
  /** Makes creations, renames and removals in this directory durable. */
  syncDirectory(path: string): Promise<void>;
  /**
   * Locks the file at `path` exclusively, creating it if needed. Returns undefined if another process holds
   * the lock.
   * @param guarded a directory that is locked too if it exists. It suffices if the file may not be created.
   */
  lock(path: string, guarded?: string): Promise<DiskLock | undefined>;
}

export const LOG_LEVELS = ["debug", "info", "warn", "error", "fatal"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** A structured logger: each line has a fixed message and fields. Messages that tools wait for are etcd's. */
export interface Logger {
  isEnabled(level: LogLevel): boolean;
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
  error(message: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** A logger that discards everything. */
export const SILENT: Logger = {
  isEnabled: () => false,
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
};

/**
 * - `granted`: the memory is free. It counts as used until it is measured again.
 * - `unmeasured`: it does not fit, but garbage may be the reason. A collection follows soon, so claim it again.
 * - `denied`: it does not fit even after collections for a second.
 */
export type ClaimResult = "granted" | "unmeasured" | "denied";

/** The memory that a member's limit leaves free. */
export interface FreeMemory {
  /** Asks for the memory of one large piece of work, such as a response that is built as a whole. */
  claim(bytes: number): ClaimResult;
}
