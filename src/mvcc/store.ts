// The store: etcd's multi-version key space. Every write makes a new revision; every revision since the last compaction
// can be read. This class is the way in; the parts are in files of their own.
//
// Writes come from the raft log, one entry at a time, and must end the same way on every member: their outcome depends
// on the entry, on this state and on the leases, and on nothing else. A refusal is part of that outcome. Whether
// a request waits for the response (`out`) may change what is read, never what is written or refused.
//
// Response bodies are written without the outer header, whose fields only the API layer knows.

import type { WireWriter } from "#base";
import type { Backend, DeleteRangeRequest, PutRequest, RangeRequest, RpcError, TxnRequest } from "#proto";
import { type CompactionProgress, Compactor } from "./compaction.js";
import { HashCache, HashReader, type RevisionHash } from "./hash.js";
import { KeyRevision } from "./keys/history.js";
import { WRITE_LIMITS, type WriteLimits } from "./limits.js";
import type { EventSink, Leases } from "./ports.js";
import { ownedRange, RangeReader, readStored } from "./range.js";
import { RangeStream } from "./range-stream.js";
import { restoreState, saveIndex } from "./restore.js";
import { type StoreCounters, StoreState } from "./state.js";
import { TxnRunner } from "./txn.js";
import type { History, RecordVisitor } from "./watch/history.js";
import { WriteSize } from "./write-size.js";
import { WriteTxn } from "./write-txn.js";

export interface StoreOptions {
  readonly leases: Leases;
  /** What a single write may cost; the tests' are smaller. */
  readonly limits?: WriteLimits;
}

/** The outcome of a write. The store has one, and fills it anew with each call. */
export class ApplyResult {
  /** Why the write was refused; it has then changed nothing. Or why its answer cannot be sent: see `writeRefusal`. */
  error: RpcError | undefined = undefined;
  /** For the response header: the revision of the write, or the current one if it changed nothing. */
  revision = 0;
  /** Keys deleted by a DeleteRange. */
  deleted = 0;
  /** Whether the comparisons of a Txn held. */
  succeeded = false;
}

export class Store implements History {
  private readonly state: StoreState;
  private readonly leases: Leases;
  private readonly write: WriteTxn;
  private readonly txns: TxnRunner;
  private readonly reader: RangeReader;
  private readonly size: WriteSize;
  private readonly hashes = new HashCache();
  private readonly compactor: Compactor;
  private readonly result = new ApplyResult();
  private readonly revision = new KeyRevision();

  /** The store is empty until `restore` is called. */
  constructor(backend: Backend, options: StoreOptions) {
    this.state = new StoreState(backend);
    this.leases = options.leases;
    const limits = options.limits ?? WRITE_LIMITS;
    this.write = new WriteTxn(this.state, this.leases, limits.answerBytes);
    this.txns = new TxnRunner(this.state, this.leases, this.write);
    this.reader = new RangeReader(this.state);
    this.size = new WriteSize(this.state, limits);
    this.compactor = new Compactor(this.state, this.hashes);
  }

  /** Sends the changes of every later revision to `sink`: the watch hub, which is made from this store. */
  publishTo(sink: EventSink): void {
    this.write.sink = sink;
  }

  /** Rebuilds the state in memory from the backend: at start, or from another one after a snapshot was installed. The
   *  leases must be there already; keys are attached to them. @param keptIndex what `saveIndex` gave for the same content */
  restore(backend: Backend = this.state.backend, keptIndex?: readonly ArrayBuffer[]): void {
    this.state.backend = backend;
    this.hashes.clear();
    restoreState(this.state, this.compactor, this.leases, keptIndex);
  }

  /** Views of the key index, for `restore`. They change with the next write. */
  saveIndex(): Iterable<ArrayBufferView> {
    return saveIndex(this.state);
  }

  /** See `KeyIndex`. */
  get isIndexSparse(): boolean {
    return this.state.index.isSparse;
  }

  get currentRevision(): number {
    return this.state.currentRevision;
  }

  /** Reads below this revision are refused; -1 when nothing was ever compacted. */
  get compactedRevision(): number {
    return this.state.compactedRevision;
  }

  /** The revision up to which compaction has deleted everything, -1 for none. */
  get finishedCompactRevision(): number {
    return this.compactor.finishedRevision;
  }

  /** Bytes that all revisions would take in a database without free space. */
  get logSpace(): number {
    return this.state.logSpace;
  }

  get counters(): StoreCounters {
    return this.state.counters;
  }

  /** Keys that exist at the current revision. */
  get keyCount(): number {
    return this.state.index.liveKeys;
  }

  /** Why a write is too large to be proposed: it would look at too many keys, or its answer would be too long. When only what was
   *  written since makes the answer too long, the write takes effect and its client gets the same error. */
  writeRefusal(req: TxnRequest | DeleteRangeRequest): RpcError | undefined {
    return this.size.refusal(req);
  }

  /** How long it takes to apply the write that `writeRefusal` has looked at last, in keys; at most about WRITE_KEYS_MAX unless the write
   *  is made of puts. 0 for one that is too small to be measured. */
  get writeCost(): number {
    return this.size.cost;
  }

  /** Applies a Put. @param out gets the response body; undefined if no request waits for it */
  applyPut(req: PutRequest, out: WireWriter | undefined): ApplyResult {
    const found = this.state.index.find(req.key);
    const error = this.txns.putRefusal(req, found);
    if (error !== undefined) return this.refused(error);
    this.write.begin(out);
    this.write.put(req, found, out);
    this.write.end();
    return this.applied();
  }

  /** Applies a DeleteRange. @param out as for `applyPut` */
  applyDeleteRange(req: DeleteRangeRequest, out: WireWriter | undefined): ApplyResult {
    this.write.begin(out);
    const deleted = this.write.deleteRange(req, out);
    this.write.end();
    const result = this.applied();
    result.error = this.write.tooLong(out);
    result.deleted = deleted;
    return result;
  }

  /** Applies a Txn, or runs one that only reads. @param out as for `applyPut` */
  applyTxn(req: TxnRequest, out: WireWriter | undefined): ApplyResult {
    this.write.begin(out);
    const error = this.txns.run(req, out);
    this.write.end();
    this.state.counters.txns++;
    if (error !== undefined) return this.refused(error);
    const result = this.applied();
    result.error = this.write.tooLong(out);
    result.succeeded = this.txns.succeeded;
    return result;
  }

  /** Deletes the keys of a revoked lease, all in one revision. Keys that do not exist are passed over. */
  applyDeleteKeys(keys: readonly Uint8Array[]): ApplyResult {
    this.write.begin(undefined);
    for (const key of keys) this.write.deleteKey(key);
    this.write.end();
    const result = this.applied();
    result.deleted = this.write.changes;
    return result;
  }

  /** Answers a Range without a pause. For the header: `currentRevision`. */
  range(req: RangeRequest, out: WireWriter): RpcError | undefined {
    this.state.counters.ranges++;
    const error = this.reader.open(req, out, this.state.currentRevision);
    if (error === undefined) this.reader.step(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
    return error;
  }

  /**
   * Starts a Range that is answered in steps; `reader.error` is set if it is refused. `out` belongs to the reader
   * until it is done. The header's revision is the current one at this call. Step it until it is done, or close it:
   * compaction waits for it.
   */
  openRange(req: RangeRequest, out: WireWriter): RangeReader {
    this.state.counters.ranges++;
    return this.openReader(new RangeReader(this.state), req, out);
  }

  /** As `openRange`, for a read at the pace of a client. Compaction does not wait for it: one past its revision ends it with
   *  ErrCompacted. @param isRepeated whether the range was read and counted before */
  openSlowRange(req: RangeRequest, out: WireWriter, isRepeated: boolean): RangeReader {
    if (!isRepeated) this.state.counters.ranges++;
    return this.openReader(new RangeReader(this.state, false), req, out);
  }

  private openReader(reader: RangeReader, req: RangeRequest, out: WireWriter): RangeReader {
    reader.error = reader.open(ownedRange(req), out, this.state.currentRevision);
    if (reader.error === undefined) reader.pause();
    return reader;
  }

  /** Starts a RangeStream. @param chunkBytes the size that messages should have */
  openRangeStream(req: RangeRequest, chunkBytes: number, out: WireWriter): RangeStream {
    this.state.counters.ranges++;
    return new RangeStream(this.state, req, chunkBytes, out);
  }

  /** Decides a compaction; the work is done by `compactionStep`. */
  compact(revision: number): RpcError | undefined {
    return this.compactor.compact(revision);
  }

  /** Does a part of the pending compaction work. @param budget keys or records to look at */
  compactionStep(budget: number): CompactionProgress {
    return this.compactor.step(budget);
  }

  /** Starts a HashKV, to be computed in steps. @param revision 0 for the current one */
  hashKv(revision: number): HashReader {
    return new HashReader(this.state, this.hashes, revision);
  }

  /** Hashes left by the last compactions, oldest first. */
  compactionHashes(): readonly RevisionHash[] {
    return this.hashes.all();
  }

  readEventsFrom(revision: number, visit: RecordVisitor): void {
    this.state.backend.scanRevisions(revision, 0, visit);
  }

  previousKv(key: Uint8Array, beforeRevision: number): Uint8Array | undefined {
    const atRevision = beforeRevision - 1;
    if (atRevision < this.state.compactedRevision) return undefined;
    if (!this.state.index.get(key, atRevision, this.revision)) return undefined;
    return readStored(this.state, this.revision.main, this.revision.sub);
  }

  private applied(): ApplyResult {
    const { result } = this;
    result.error = undefined;
    result.revision = this.state.currentRevision;
    result.deleted = 0;
    result.succeeded = false;
    return result;
  }

  private refused(error: RpcError): ApplyResult {
    const result = this.applied();
    result.error = error;
    return result;
  }
}
