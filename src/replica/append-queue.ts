// Raft's "append thread": it writes entries, hard state and received snapshots in the order in which Raft
// issued them, while Raft and the clients continue. The WAL merges the writes that queue up behind a slow
// fsync.
//
// Each write carries the messages that promise its durability, such as acknowledgements and votes. They are
// released only after that write and all earlier ones are on disk (Raft paper, Figure 2).
//
// Entries may be applied before they are durable here. `whenDurable` lets the database wait for the WAL, so
// that the files on disk always form a valid data directory.

import { assert, type Clock, Ring } from "#base";
import { type Entry, HardState, MessageType, RaftMessage, type Snapshot } from "#proto";
import type { MemoryLogStorage } from "#raft";
import { QUEUED_ENTRY_BYTES, QUEUED_WRITE_BYTES } from "./limits.js";

/** The WAL as the queue needs it. Writes become durable in the order of the calls. */
export interface LogWriter {
  save(hardState: HardState | undefined, entries: readonly Entry[]): Promise<void>;
  /** Writes and fsyncs something that changes nothing. */
  probe(): Promise<void>;
}

/** The two steps by which a snapshot from the leader replaces the log and the state. */
export interface SnapshotInstaller {
  /** Records the snapshot durably in the WAL, together with the hard state that makes the record valid. */
  recordSnapshot(snapshot: Snapshot, hardState: HardState | undefined): Promise<void>;
  /** Replaces the database and the state in memory. */
  installSnapshot(snapshot: Snapshot): Promise<void>;
}

export interface AppendListener {
  /** A write is durable, and these messages may be delivered. */
  onDurable(responses: readonly RaftMessage[]): void;
  /** A write has failed. No later write is reported as durable. */
  onFailed(error: unknown): void;
}

/** Stands for a write that only tests the disk. */
const PROBE = new RaftMessage(MessageType.StorageAppend);

class Write {
  readonly hardState: HardState | undefined;
  readonly bytes: number;
  /** Set when the write is started. Settles after `AppendListener.onDurable`. */
  durable: Promise<void> | undefined = undefined;

  /** @param message a StorageAppend message */
  constructor(
    readonly message: RaftMessage,
    readonly queuedAtMs: number,
  ) {
    const { term, vote, commit, entries } = message;
    this.hardState = term === 0 ? undefined : new HardState(term, vote, commit);
    this.bytes = QUEUED_WRITE_BYTES + QUEUED_ENTRY_BYTES * entries.length;
    for (const { data } of entries) this.bytes += data.length;
  }
}

export class AppendQueue {
  /** An estimate of the memory that the unfinished writes hold. */
  bytes = 0;
  /** Writes that have been started and are not durable yet, oldest first. A failed write stays here. */
  private readonly started = new Ring<Write>();
  /** Writes that wait for the installation of a snapshot, or that are one and wait for their turn. */
  private readonly waiting = new Ring<Write>();
  /** The newest write, while it is unfinished. */
  private newest: Write | undefined;
  /** Those who wait for the probe in flight. */
  private readonly probers = new Set<() => void>();
  private isProbing = false;
  private isInstalling = false;
  private stopped = false;

  /** @param storage receives what has become durable */
  constructor(
    private readonly storage: MemoryLogStorage,
    private readonly wal: LogWriter,
    private readonly snapshots: SnapshotInstaller,
    private readonly listener: AppendListener,
    private readonly clock: Clock,
  ) {}

  /**
   * How long the oldest unfinished WAL write has waited; 0 if there is none, and while a snapshot is
   * installed.
   */
  get pendingMs(): number {
    if (this.started.length === 0 || this.isInstalling) return 0;
    return this.clock.now() - this.started.peek()!.queuedAtMs;
  }

  /** Takes a StorageAppend message from Raft. */
  add(message: RaftMessage): void {
    // The leader sends a hung follower an empty append for every round of reads. One response to them will do.
    if (this.newest !== undefined && repeats(message, this.newest.message)) return;
    const write = new Write(message, this.clock.now());
    this.newest = write;
    this.bytes += write.bytes;
    this.waiting.push(write);
    this.startWaiting();
  }

  /**
   * Resolves to whether the WAL finishes a write within `timeoutMs`. An idle member has no other way to learn
   * that its disk hangs.
   */
  probe(timeoutMs: number): Promise<boolean> {
    if (this.stopped || this.pendingMs >= timeoutMs) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (isDurable = true): void => {
        this.clock.clearTimer(timer);
        this.probers.delete(end);
        resolve(isDurable);
      };
      const timer = this.clock.setTimer(timeoutMs, () => end(false));
      this.probers.add(end);
      if (this.isProbing) return;
      this.isProbing = true;
      this.add(PROBE);
    });
  }

  /**
   * Resolves once the committed entries up to `index` are durable in the WAL, and rejects if they never will
   * be. Returns undefined if they are durable already.
   */
  whenDurable(index: number): Promise<void> | undefined {
    // The last index of the storage does not tell: a pending write may replace entries of an earlier term.
    for (let i = this.started.length - 1; i >= 0; i--) {
      const { message, durable } = this.started.peek(i)!;
      if (message.entries.length > 0 && message.entries[0].index <= index) return durable;
    }
    return undefined;
  }

  /** Starts no further writes. Those in flight still finish. */
  stop(): void {
    this.stopped = true;
  }

  /** After `stop`: waits for the writes in flight. Their errors go to the listener. */
  async settle(): Promise<void> {
    const { started } = this;
    await Promise.allSettled(Array.from({ length: started.length }, (_, i) => started.peek(i)!.durable));
  }

  private startWaiting(): void {
    while (!this.stopped && !this.isInstalling) {
      const write = this.waiting.peek();
      if (write === undefined) return;
      const { snapshot } = write.message;
      // An installation takes several writes, which must not interleave with others.
      if (snapshot !== undefined && this.started.length > 0) return;
      this.waiting.shift();
      this.started.push(write);
      const saving = snapshot === undefined ? this.save(write) : this.installSnapshot(snapshot, write);
      write.durable = saving.then(() => this.finish(write));
      write.durable.catch((error: unknown) => this.fail(error));
    }
  }

  private save({ hardState, message }: Write): Promise<void> {
    return message === PROBE ? this.wal.probe() : this.wal.save(hardState, message.entries);
  }

  private async installSnapshot(snapshot: Snapshot, { hardState, message }: Write): Promise<void> {
    this.isInstalling = true;
    // The snapshot is in the WAL before the database is replaced, so that a restart finds either the old
    // state or an installation that it can finish. Entries after the snapshot may be committed already, but
    // the WAL must not say so before it has them.
    await this.snapshots.recordSnapshot(snapshot, committedUpTo(hardState, snapshot.index));
    if (message.entries.length > 0) await this.wal.save(hardState, message.entries);
    await this.snapshots.installSnapshot(snapshot);
    this.storage.applySnapshot(snapshot);
    this.isInstalling = false;
  }

  private finish(write: Write): void {
    const { hardState, message } = write;
    // Otherwise the responses would promise that the earlier writes are durable too.
    assert(this.started.peek() === write, "a WAL write finished before an earlier one");
    this.started.shift();
    this.bytes -= write.bytes;
    if (write === this.newest) this.newest = undefined;
    if (message === PROBE) {
      this.isProbing = false;
      for (const end of this.probers) end();
    }
    if (hardState !== undefined) this.storage.setHardState(hardState);
    this.storage.append(message.entries);
    this.listener.onDurable(message.responses);
    this.startWaiting();
  }

  private fail(error: unknown): void {
    this.stopped = true;
    this.listener.onFailed(error);
  }
}

/** Whether `message` writes nothing, and only repeats responses that `earlier` will deliver. */
function repeats(message: RaftMessage, earlier: RaftMessage): boolean {
  const { entries, term, snapshot, responses } = message;
  if (message === PROBE || entries.length > 0 || term !== 0 || snapshot !== undefined) return false;
  return responses.every((a) =>
    earlier.responses.some(
      (b) =>
        a.type === b.type &&
        a.to === b.to &&
        a.term === b.term &&
        a.index === b.index &&
        a.logTerm === b.logTerm &&
        a.reject === b.reject,
    ),
  );
}

function committedUpTo(state: HardState | undefined, index: number): HardState | undefined {
  return state === undefined || state.commit <= index ? state : new HardState(state.term, state.vote, index);
}
