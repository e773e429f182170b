// The write-ahead log (WAL), in etcd's own file format (docs/formats/wal.md). It holds what a member must not
// forget: entries, term and vote. No write blocks the event loop.
//
// Invariants:
// - A `save` that must be durable resolves only after its bytes were fsynced.
// - Bytes reach the file in the order of the calls, and the checksum of each record continues the previous
//   one.
// - After a failed write or fsync the content of the disk is unknown, so the WAL is poisoned: every later
//   call fails, and the member has to stop and read back what is really there. An fsync is never retried.
// - After any crash the WAL has either the old set of segments, or that set plus one whole new segment.
//
// Saves are queued. One writer takes all that wait, encodes them into one buffer, writes once and fsyncs
// once. The hard state follows the entries of the whole write, even if it has not changed: unsynced-write.ts
// relies on that. The switch to the next segment happens before the save that would not fit the current one.
//
// A hard state that differs only in its commit index needs no fsync, because Raft learns the commit index
// again. It is not even written by itself, but with the next record or by `close`.
//
// etcd locks each segment. This WAL does not, because the data directory has a lock (datadir.ts).

import {
  type AsyncFile,
  type Clock,
  type Disk,
  DiskError,
  errorText,
  type Histogram,
  type Logger,
  Panic,
  panic,
  Ring,
  SILENT,
} from "#base";
import { type Entry, HardState, NO_ENTRIES } from "#proto";
import { checkInPlace } from "../disk/in-place.js";
import { listSegments, type SegmentName, segmentName } from "./names.js";
import { NextSegment } from "./next-segment.js";
import { RecordEncoder, WalSnapshot } from "./record.js";
import { openSegment, REWRITE_BYTES, removeSegment } from "./segment-file.js";
import {
  buildFirstSegment,
  readAndRepair,
  SEGMENT_BYTES,
  type WalContents,
  type WalOptions,
  type WalStart,
} from "./wal-start.js";

/** An fsync that takes longer is logged. */
const SLOW_SYNC_MS = 1000;

/**
 * How full a segment is when the next one is preallocated. That spawns a process or writes 64 MB of zeros,
 * which should not delay the first writes after a start.
 */
const PREPARE_NEXT_AT = 1 / 4;

/**
 * The most that an entry or state record needs besides the entry's data: frame, checksum, numbers, padding.
 */
const RECORD_OVERHEAD_MAX = 64;
/** Enough for the record of a snapshot with 40 members. */
const SNAPSHOT_RECORD_BYTES = 512;

/** One call of `save` in the queue. */
interface Job {
  readonly state: HardState | undefined;
  readonly entries: readonly Entry[];
  readonly snapshot: WalSnapshot | undefined;
  readonly isProbe: boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class Wal {
  /** Bytes written to segments since the log was opened. */
  bytesWritten = 0;
  private readonly metadata: Uint8Array;
  private readonly encoder: RecordEncoder;
  private readonly next: NextSegment;
  private readonly segmentBytes: number;
  private readonly unsafeNoFsync: boolean;
  private readonly logger: Logger;
  private readonly clock: Pick<Clock, "now">;
  private readonly syncTimes: Histogram | undefined;
  private readonly writeTimes: Histogram | undefined;
  private readonly onFailure: ((failure: Panic) => void) | undefined;

  /** Segments that may hold something needed, oldest first; the last one is being written. */
  private readonly held: SegmentName[];
  private file: AsyncFile;
  /** Where the next byte goes in the last segment. */
  private offset: number;
  /** Where the last segment ends: the first one is shorter than `segmentBytes`. */
  private fullAt: number;
  /** The last state that was saved, and whether its record still has to be written. */
  private state: HardState;
  private stateIsUnwritten = false;
  private lastIndex: number;

  private readonly jobs = new Ring<Job>();
  private isWorking = false;
  private working: Promise<void> = Promise.resolve();
  private purging: Promise<unknown> | undefined;
  private failure: Panic | undefined;
  private isClosed = false;
  /** True until it has been logged that writes go through the page cache after all. */
  private expectsDirect: boolean;

  private constructor(
    private readonly disk: Disk,
    readonly directory: string,
    start: WalStart,
    options: WalOptions,
  ) {
    this.metadata = start.metadata;
    this.held = start.segments;
    this.file = start.file;
    this.offset = start.offset;
    this.fullAt = start.fullAt;
    this.encoder = new RecordEncoder(start.crc);
    this.state = start.state;
    this.lastIndex = start.lastIndex;
    this.segmentBytes = options.segmentBytes ?? SEGMENT_BYTES;
    this.unsafeNoFsync = options.unsafeNoFsync ?? false;
    this.expectsDirect = disk.openDirect !== undefined && !this.unsafeNoFsync;
    this.logger = options.logger ?? SILENT;
    this.clock = options.clock ?? performance;
    this.syncTimes = options.syncTimes;
    this.writeTimes = options.writeTimes;
    this.onFailure = options.onFailure;
    this.next = new NextSegment(disk, directory, this.segmentBytes, !this.unsafeNoFsync);
  }

  static async exists(disk: Disk, directory: string): Promise<boolean> {
    return (await listSegments(disk, directory)).length > 0;
  }

  /**
   * Creates a new WAL. A crash leaves either the whole first segment or no WAL.
   * @param metadata opaque bytes that every later `open` returns
   */
  static async create(
    disk: Disk,
    directory: string,
    metadata: Uint8Array,
    options: WalOptions = {},
  ): Promise<Wal> {
    return new Wal(disk, directory, await buildFirstSegment(disk, directory, metadata, options), options);
  }

  /**
   * Reads the WAL from `snapshot` on, and opens it for writing. A torn last write is truncated, and a copy is
   * kept. Any other corruption throws WalError and changes nothing.
   * @param snapshot one that `validSnapshots` returned, or the empty one
   */
  static async open(
    disk: Disk,
    directory: string,
    snapshot: WalSnapshot = new WalSnapshot(),
    options: WalOptions = {},
  ): Promise<{ wal: Wal; contents: WalContents }> {
    const { start, contents } = await readAndRepair(disk, directory, snapshot, options);
    return { wal: new Wal(disk, directory, start, options), contents };
  }

  /**
   * Why the next segment could not be preallocated, usually a full disk. The member should stop taking
   * writes.
   */
  get spaceProblem(): unknown {
    return this.next.problem;
  }

  /**
   * Retries after `spaceProblem`.
   * @param needsReserve only if the disk has space for two segments
   */
  retrySpace(needsReserve: boolean): void {
    if (!this.isClosed) this.next.retry(needsReserve);
  }

  /**
   * Appends the entries and the hard state, and resolves when whatever must be durable is. Neither the array
   * nor the entries may change before that.
   * @param snapshot see `saveSnapshot`
   */
  save(state: HardState | undefined, entries: readonly Entry[], snapshot?: WalSnapshot): Promise<void> {
    return this.enqueue(state, entries, snapshot, false);
  }

  /** Writes and fsyncs the hard state again, which shows whether the disk still takes writes. */
  probe(): Promise<void> {
    return this.enqueue(undefined, NO_ENTRIES, undefined, true);
  }

  /** Fails if another program has removed a segment that a restart needs, or has replaced the last one. */
  async checkInPlace(): Promise<void> {
    const needed = [...this.held];
    const [found] = await Promise.all([
      // Listing the directory would fail when the process has no file descriptor left.
      Promise.all(needed.map(({ name }) => this.disk.stat(`${this.directory}/${name}`))),
      checkInPlace(() => (this.file.path.endsWith(".tmp") ? undefined : this.file)),
    ]);
    const lost = needed.find((segment, i) => found[i] === undefined && this.held.includes(segment));
    if (lost !== undefined) throw new DiskError("ENOENT", "stat", `${this.directory}/${lost.name}`);
  }

  /**
   * Durably records a Raft snapshot, whose file must already be durable.
   * @param state the hard state for a snapshot beyond the end of the log, without which the record is not
   *   valid
   */
  saveSnapshot(snapshot: WalSnapshot, state?: HardState): Promise<void> {
    return this.save(state, NO_ENTRIES, snapshot);
  }

  /**
   * Declares the entries before `index` obsolete, so that `purge` may remove the segments that end before it.
   * The last segment that starts below `index` is kept.
   */
  releaseTo(index: number): void {
    let keep = 0;
    while (keep + 1 < this.held.length && this.held[keep + 1].firstIndex < index) keep++;
    this.held.splice(0, keep);
  }

  /**
   * Removes released segments, oldest first, until `keep` files are left.
   * @returns the names of the removed files; none once the log is closed
   */
  purge(keep: number): Promise<string[]> {
    if (this.isClosed) return Promise.resolve([]);
    const work = this.removeReleased(keep);
    // `close` waits for this; the caller gets the error from `work`.
    this.purging = work.catch(() => undefined);
    return work;
  }

  /** Writes what is left, fsyncs and closes. A poisoned WAL is only closed. */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    while (this.isWorking) await this.working;
    await this.purging;
    try {
      if (this.failure === undefined) await this.flushState();
    } catch (error) {
      throw this.poison(error);
    } finally {
      await this.next.close();
      await this.file.close();
    }
  }

  private enqueue(
    state: HardState | undefined,
    entries: readonly Entry[],
    snapshot: WalSnapshot | undefined,
    isProbe: boolean,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      this.checkUsable();
      this.jobs.push({ state, entries, snapshot, isProbe, resolve, reject });
      if (!this.isWorking) this.working = this.work();
    });
  }

  private async removeReleased(keep: number): Promise<string[]> {
    const removed: string[] = [];
    const segments = await listSegments(this.disk, this.directory);
    for (const segment of segments) {
      if (segments.length - removed.length <= keep || this.isClosed) break;
      if (segment.sequence >= this.held[0].sequence) break;
      await removeSegment(this.disk, this.directory, segment.name);
      this.logger.info("purged", { path: `${this.directory}/${segment.name}` });
      removed.push(segment.name);
    }
    return removed;
  }

  /** Runs until the queue is empty. Never rejects: a failure goes to the waiting calls and into `failure`. */
  private async work(): Promise<void> {
    const batch: Job[] = [];
    this.isWorking = true;
    try {
      for (;;) {
        if (this.needsNextSegment()) await this.cut();
        this.encoder.out.reset();
        let mustSync = false;
        for (let job = this.jobs.peek(); job !== undefined; job = this.jobs.peek()) {
          // Within a write a snapshot comes first (unsynced-write.ts).
          if (job.snapshot !== undefined && batch.length > 0) break;
          const end = this.offset + this.encoder.out.length + bytesAtMost(job.entries);
          if (end > this.fullAt && batch.length > 0) break;
          batch.push(job);
          this.jobs.shift();
          if (job.snapshot !== undefined) this.encodeSnapshot(job.snapshot);
          mustSync = this.encode(job.state, job.entries) || mustSync || job.snapshot !== undefined;
          if (job.isProbe && !isEmpty(this.state)) this.stateIsUnwritten = mustSync = true;
        }
        if (batch.length === 0) break;
        if (mustSync) {
          this.encodeState();
          await this.flush();
        }
        for (const job of batch) job.resolve();
        batch.length = 0;
      }
    } catch (error) {
      const failure = this.poison(error);
      for (const job of batch) job.reject(failure);
      for (let job = this.jobs.shift(); job !== undefined; job = this.jobs.shift()) job.reject(failure);
    }
    this.isWorking = false;
  }

  /**
   * A write past the end of a segment needs new space, which a full disk does not have. So only a write that
   * is longer than a whole segment may do that.
   */
  private needsNextSegment(): boolean {
    const room = this.fullAt - this.offset;
    const job = this.jobs.peek();
    const bytes = job === undefined ? 0 : bytesAtMost(job.entries, job.snapshot);
    return room <= 0 || (bytes > room && bytes <= this.segmentBytes);
  }

  /**
   * A snapshot record is valid only up to a commit index in the WAL, so the known hard state is written
   * first. A commit index that only the snapshot reaches is written after it. A crash in between then leaves
   * a record that is not valid yet.
   */
  private encodeSnapshot(snapshot: WalSnapshot): void {
    this.encodeState();
    this.encoder.snapshot(snapshot);
    if (snapshot.index > this.lastIndex) this.lastIndex = snapshot.index;
  }

  /**
   * Encodes the entries, and remembers the hard state, which `encodeState` writes after all entries of the
   * write. Returns whether any of it must be durable now.
   */
  private encode(state: HardState | undefined, entries: readonly Entry[]): boolean {
    let mustSync = entries.length > 0;
    const { lastIndex } = this;
    // Check this before encoding anything, because the running checksum cannot be rolled back.
    for (let i = 0; i < entries.length; i++) {
      const { index } = entries[i];
      if (i === 0 ? index > lastIndex + 1 : index !== entries[i - 1].index + 1)
        panic("a gap in the log", { index, lastIndex });
    }
    for (let i = 0; i < entries.length; i++) this.encoder.entry(entries[i]);
    if (mustSync) {
      this.lastIndex = entries[entries.length - 1].index;
      // Even an unchanged hard state is written after entries, because it marks the end of a write.
      this.stateIsUnwritten = !isEmpty(this.state);
    }
    if (state !== undefined && !isEmpty(state)) {
      const { state: last } = this;
      if (state.term !== last.term || state.vote !== last.vote) mustSync = true;
      if (mustSync || state.commit !== last.commit) {
        this.state = new HardState(state.term, state.vote, state.commit);
        this.stateIsUnwritten = true;
      }
    }
    return mustSync;
  }

  private encodeState(): void {
    if (!this.stateIsUnwritten) return;
    this.encoder.state(this.state);
    this.stateIsUnwritten = false;
  }

  /**
   * Writes and fsyncs what is encoded. With O_DIRECT a slow disk delays the write, so the fsync time includes
   * it.
   */
  private async flush(): Promise<void> {
    const start = this.clock.now();
    const bytes = this.encoder.out.view();
    for (let at = 0; at < bytes.length; at += REWRITE_BYTES) {
      if (at > 0 && !this.unsafeNoFsync) await this.file.datasync();
      await this.file.write(this.offset + at, bytes.subarray(at, at + REWRITE_BYTES));
    }
    this.writeTimes?.observe((this.clock.now() - start) / 1000);
    if (this.expectsDirect && this.file.isDirect !== true) this.reportBuffered();
    this.advance();
    await this.sync(start);
  }

  private reportBuffered(): void {
    this.expectsDirect = false;
    this.logger.info("O_DIRECT is not available; the WAL is written through the page cache", {
      path: this.directory,
      cause: "the file system lacks it or is not known to honor O_DSYNC, or Node does not page-align buffers",
    });
  }

  private advance(): void {
    const { length } = this.encoder.out;
    this.offset += length;
    this.bytesWritten += length;
    if (this.offset >= this.fullAt * PREPARE_NEXT_AT) this.next.prepare();
  }

  /** @param start when the wait for the disk began */
  private async sync(start: number): Promise<void> {
    if (this.unsafeNoFsync) return;
    await this.file.datasync();
    const took = this.clock.now() - start;
    if (took > SLOW_SYNC_MS) {
      this.logger.warn("slow fdatasync", { took: `${took}ms`, "expected-duration": `${SLOW_SYNC_MS}ms` });
    }
    this.syncTimes?.observe(took / 1000);
  }

  private async flushState(): Promise<void> {
    this.encoder.out.reset();
    this.encodeState();
    if (this.encoder.out.length > 0) await this.flush();
  }

  /**
   * Switches to the next segment. The order makes this safe: the old segment is complete before the new one
   * becomes visible, and the new one has its first records before it gets its name.
   */
  private async cut(): Promise<void> {
    const start = this.clock.now();
    await this.file.truncate(this.offset);
    await this.sync(start);
    const last = this.held[this.held.length - 1];
    const sequence = last.sequence + 1;
    const firstIndex = this.lastIndex + 1;
    const name = segmentName(sequence, firstIndex);
    const file = await this.next.acquire();
    const old = this.file;
    this.file = file;
    this.offset = 0;
    this.fullAt = this.segmentBytes;
    this.encoder.out.reset();
    this.encoder.carryCrc();
    this.encoder.metadata(this.metadata);
    this.stateIsUnwritten = !isEmpty(this.state);
    this.encodeState();
    try {
      await this.flush();
    } finally {
      // If a later step fails, `close` must find a file that is still open.
      this.file = old;
      await file.close();
    }
    const path = `${this.directory}/${name}`;
    await this.disk.rename(file.path, path);
    if (!this.unsafeNoFsync) await this.disk.syncDirectory(this.directory);
    this.file = await openSegment(this.disk, path, !this.unsafeNoFsync);
    await old.close();
    this.held.push({ name, sequence, firstIndex });
    this.logger.info("created a new WAL segment", { path });
  }

  private checkUsable(): void {
    if (this.failure !== undefined) throw this.failure;
    if (this.isClosed) panic("the log is closed", { directory: this.directory });
  }

  private poison(cause: unknown): Panic {
    if (this.failure !== undefined) return this.failure;
    const path = `${this.directory}/${this.held[this.held.length - 1].name}`;
    const text = errorText(cause);
    const remedy = remedyFor(cause);
    const failure = new Panic(`wal: write failed: ${text}`, { path, offset: this.offset, remedy }, cause);
    this.failure = failure;
    this.onFailure?.(failure);
    return failure;
  }
}

/**
 * An upper bound on the size of a write with these entries. It includes the hard states around a snapshot,
 * and the one that `close` writes.
 */
function bytesAtMost(entries: readonly Entry[], snapshot?: WalSnapshot): number {
  let bytes = 3 * RECORD_OVERHEAD_MAX + (snapshot === undefined ? 0 : SNAPSHOT_RECORD_BYTES);
  for (let i = 0; i < entries.length; i++) bytes += RECORD_OVERHEAD_MAX + entries[i].data.length;
  return bytes;
}

function remedyFor(cause: unknown): string {
  return cause instanceof DiskError && cause.isFull
    ? "free space on this disk and start the member again; no acknowledged write is lost"
    : "check the system log for disk errors before starting again; no acknowledged write is lost unless the disk has lost fsynced data";
}

function isEmpty(state: HardState): boolean {
  return state.term === 0 && state.vote === 0n && state.commit === 0;
}
