// Builds one revision: a series of puts and deletes that share a main revision and get consecutive sub
// revisions. If nothing changes, no revision is created. Nothing here can fail, because the request was fully
// validated before the first write.
//
// Each change proceeds in this order: read the previous record while the index still points to it, update the
// index, append the new record, and update the leases. The revision's events go to the watchers when it is
// complete.

import type { WireWriter } from "#base";
import {
  type DeleteRangeRequest,
  EventType,
  messageTooLarge,
  NO_LEASE,
  type PutRequest,
  type RpcError,
} from "#proto";
import { KeyCursor } from "./keys/cursor.js";
import { LARGE_DELETE_KEYS } from "./limits.js";
import type { EventSink, Leases } from "./ports.js";
import { exclusiveEndOf, readStored } from "./range.js";
import { RecordWriter, valueOfRecord } from "./record.js";
import type { StoreState } from "./state.js";
import { eventBytes, type StoreEvent } from "./watch/events.js";

const TAG_PUT_PREV_KV = 0x12;
const TAG_DELETED = 0x10;
const TAG_DELETE_PREV_KVS = 0x1a;

/** A change as it is passed to watchers. The key is sliced out of the shared record on demand. */
class RecordEvent implements StoreEvent {
  constructor(
    readonly type: EventType,
    readonly kv: Uint8Array,
    private readonly keyLength: number,
  ) {}

  get key(): Uint8Array {
    const at = this.keyLength < 0x80 ? 2 : this.keyLength < 0x4000 ? 3 : this.keyLength < 0x200000 ? 4 : 5;
    return this.kv.subarray(at, at + this.keyLength);
  }
}

export class WriteTxn {
  /** The main revision being built. */
  main = 0;
  /** The number of changes so far, which is also the next sub revision. */
  changes = 0;
  /** The keys deleted since startup by revisions that have deleted at least LARGE_DELETE_KEYS. */
  keysOfLargeDeletes = 0;
  private deletes = 0;
  /** Receives the changes of every revision; set by `Store.publishTo`. */
  sink: EventSink | undefined = undefined;
  /** The length of the output buffer beyond which the response is too large. */
  private responseEnd = 0;
  private events: StoreEvent[] = [];
  /** How many more bytes of events the sink accepts for this revision. */
  private eventBytesLeft = 0;
  private readonly records = new RecordWriter();
  private readonly cursor: KeyCursor;
  private toDelete = new Uint32Array(16);

  constructor(
    private readonly state: StoreState,
    private readonly leases: Leases,
    private readonly responseBytesMax: number,
  ) {
    this.cursor = new KeyCursor(state.index);
    this.cursor.isBrief = true;
  }

  /** Starts the next revision. `out` receives the response, if a client is waiting for one. */
  begin(out: WireWriter | undefined): void {
    this.main = this.state.currentRevision + 1;
    this.changes = 0;
    this.deletes = 0;
    this.eventBytesLeft = this.sink?.revisionBytesMax ?? Number.POSITIVE_INFINITY;
    this.responseEnd = out === undefined ? 0 : out.length + this.responseBytesMax;
  }

  /**
   * Returns how many bytes may still be added to the response. It is negative if the response is already too
   * large.
   */
  room(out: WireWriter): number {
    return this.responseEnd - out.length;
  }

  /**
   * If the response is too large, discards it and returns the error to send instead. The writes remain in
   * effect.
   */
  tooLong(out: WireWriter | undefined): RpcError | undefined {
    if (out === undefined || this.room(out) >= 0) return undefined;
    const error = messageTooLarge(this.responseBytesMax - this.room(out), this.responseBytesMax);
    out.length = this.responseEnd - this.responseBytesMax;
    return error;
  }

  /** The revision at which reads inside this transaction run, so that they see its earlier writes. */
  get readRevision(): number {
    return this.changes > 0 ? this.main : this.main - 1;
  }

  /** Completes the revision and makes it the current one, unless nothing has changed. */
  end(): void {
    if (this.changes === 0) return;
    this.state.currentRevision = this.main;
    if (this.sink === undefined) return;
    const { events } = this;
    if (events.length > 0) this.events = [];
    this.sink.onEvents({ revision: this.main, events, isPartial: this.eventBytesLeft < 0 });
  }

  /**
   * Puts a key.
   * @param found the result of `index.find(req.key)`
   * @param out receives the body of the PutResponse (prev_kv), if a client is waiting
   */
  put(req: PutRequest, found: number, out: WireWriter | undefined): void {
    const { backend, counters, index } = this.state;
    const live = index.isLive(found);
    const oldLease = live ? index.leaseOf(found) : NO_LEASE;
    const lease = req.ignoreLease ? oldLease : req.lease;
    let value = req.value;
    if (live && (req.ignoreValue || (req.prevKv && out !== undefined))) {
      const previous = this.newestRecord(found);
      if (req.prevKv) out?.bytesField(TAG_PUT_PREV_KV, previous);
      if (req.ignoreValue) value = valueOfRecord(previous);
    }
    const sub = this.changes++;
    index.put(req.key, found, this.main, sub, lease);
    const record = this.records.put(req.key, index.newest, value, lease);
    backend.appendRevision(this.main, sub, false, record);
    this.state.logSpace += backend.spaceOf(record.length);
    counters.puts++;
    counters.putBytes += req.key.length + value.length;
    this.publish(EventType.Put, record, req.key.length);
    if (oldLease === lease) return;
    if (oldLease !== NO_LEASE) this.leases.detach(oldLease, req.key);
    if (lease !== NO_LEASE) this.leases.attach(lease, req.key);
  }

  /**
   * Deletes every live key in a range.
   * @param out receives the body of the DeleteRangeResponse (deleted, prev_kvs), if a client is waiting
   * @returns the number of keys deleted
   */
  deleteRange(req: DeleteRangeRequest, out: WireWriter | undefined): number {
    const count = this.collectToDelete(req);
    this.state.counters.deletes++;
    if (out !== undefined && count > 0) {
      out.field(TAG_DELETED, count);
      for (let i = 0; req.prevKv && i < count && this.room(out) >= 0; i++)
        out.bytesField(TAG_DELETE_PREV_KVS, this.newestRecord(this.toDelete[i]));
    }
    for (let i = 0; i < count; i++) this.delete(this.toDelete[i]);
    return count;
  }

  /** True if the range has a live key. */
  wouldDelete(req: DeleteRangeRequest): boolean {
    const { index } = this.state;
    if (req.rangeEnd.length === 0) return index.isLive(index.find(req.key));
    this.cursor.index = index;
    this.cursor.seek(req.key, exclusiveEndOf(req.key, req.rangeEnd), this.main, false);
    return this.cursor.next();
  }

  /** Deletes one key, if it is live. */
  deleteKey(key: Uint8Array): boolean {
    const found = this.state.index.find(key);
    if (!this.state.index.isLive(found)) return false;
    this.state.counters.deletes++;
    this.delete(found);
    return true;
  }

  /** Collects the refs of the live keys of a range in `toDelete`. */
  private collectToDelete(req: DeleteRangeRequest): number {
    const { index } = this.state;
    if (req.rangeEnd.length === 0) {
      this.toDelete[0] = index.find(req.key);
      return index.isLive(this.toDelete[0]) ? 1 : 0;
    }
    const { cursor } = this;
    cursor.index = index;
    cursor.seek(req.key, exclusiveEndOf(req.key, req.rangeEnd), this.main, false);
    let count = 0;
    while (cursor.next()) {
      if (count === this.toDelete.length) {
        const bigger = new Uint32Array(count * 2);
        bigger.set(this.toDelete);
        this.toDelete = bigger;
      }
      this.toDelete[count++] = cursor.ref;
    }
    return count;
  }

  private delete(ref: number): void {
    const { backend, index } = this.state;
    const lease = index.leaseOf(ref);
    const sub = this.changes++;
    if (++this.deletes >= LARGE_DELETE_KEYS)
      this.keysOfLargeDeletes += this.deletes === LARGE_DELETE_KEYS ? LARGE_DELETE_KEYS : 1;
    index.tombstone(ref, this.main, sub);
    const record = this.records.tombstone(index.entries, ref);
    backend.appendRevision(this.main, sub, true, record);
    this.state.logSpace += backend.spaceOf(record.length);
    this.publish(EventType.Delete, record, index.entries.keyLength(ref));
    if (lease !== NO_LEASE) this.leases.detach(lease, index.entries.keyView(ref));
  }

  private publish(type: EventType, record: Uint8Array, keyLength: number): void {
    if (this.sink?.wantsEvents !== true) return;
    this.eventBytesLeft -= eventBytes(record);
    if (this.eventBytesLeft >= 0) this.events.push(new RecordEvent(type, Buffer.from(record), keyLength));
  }

  private newestRecord(ref: number): Uint8Array {
    const { entries } = this.state.index;
    return readStored(this.state, entries.main(ref), entries.sub(ref));
  }
}
