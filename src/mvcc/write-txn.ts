// Builds one revision: a series of puts and deletes that share a main revision and get consecutive sub
// revisions. If nothing changes, no revision is created. Nothing here can fail, because the request was fully
// validated before the first write.
//
// Each change proceeds in this order: read the previous record while the index still points to it, update the
// index, append the new record, and update the leases. The revision's events go to the watchers when it is
// complete.
//
// A large revision is built in steps. Until `end` makes it the current one, its changes are above the revision
// of every reader, and so invisible. Only compaction changes the index between the steps, and it removes no live
// key.

import { exclusiveEndOf, type Steps, type WireWriter } from "#base";
import { type DeleteRangeRequest, EventType, NO_LEASE, type PutRequest } from "#proto";
import { KeyCursor } from "./keys/cursor.js";
import { RefList } from "./keys/ref-list.js";
import { sortRefs } from "./keys/sort.js";
import type { EventSink, Leases } from "./ports.js";
import { readStored } from "./range.js";
import { RecordWriter, valueOfRecord } from "./record.js";
import type { ResponseRoom } from "./response-room.js";
import type { StoreState } from "./state.js";
import type { StepBudget } from "./step-budget.js";
import { type EventBatch, eventBytes, SharedEvent } from "./watch/events.js";

const TAG_PUT_PREV_KV = 0x12;
const TAG_DELETED = 0x10;
const TAG_DELETE_PREV_KVS = 0x1a;

export class WriteTxn {
  /** The main revision being built. */
  main = 0;
  /** The number of changes so far, which is also the next sub revision. */
  changes = 0;
  /** Receives the changes of every revision; set by `Store.publishTo`. */
  sink: EventSink | undefined = undefined;
  private events: SharedEvent[] = [];
  /** Whether `events` has all changes of this revision so far. */
  private hasAllEvents = true;
  private readonly records = new RecordWriter();
  private readonly cursor: KeyCursor;

  constructor(
    private readonly state: StoreState,
    private readonly leases: Leases,
    readonly room: ResponseRoom,
    readonly budget: StepBudget,
  ) {
    this.cursor = new KeyCursor(state.index);
    this.cursor.isBrief = true;
  }

  /** Starts the next revision. */
  begin(): void {
    this.main = this.state.currentRevision + 1;
    this.changes = 0;
    if (this.events.length > 0) this.events = [];
    this.budget.reset();
    this.hasAllEvents = true;
    this.sink?.revisionClaim?.reset();
  }

  /** The revision at which reads inside this transaction run, so that they see its earlier writes. */
  get readRevision(): number {
    return this.changes > 0 ? this.main : this.main - 1;
  }

  /** Completes the revision and makes it the current one, unless nothing has changed. */
  end(): void {
    if (this.changes === 0) return;
    this.sink?.onEvents(this.takeBatch());
    this.state.currentRevision = this.main;
  }

  /** Like `end`, for a revision that may have many events. */
  *endInSteps(): Steps {
    if (this.events.length <= 1 || this.sink?.onEventsInSteps === undefined) return this.end();
    yield* this.sink.onEventsInSteps(this.takeBatch());
    this.state.currentRevision = this.main;
  }

  private takeBatch(): EventBatch {
    const { events } = this;
    if (events.length > 0) this.events = [];
    return { revision: this.main, events, isPartial: !this.hasAllEvents };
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
    this.budget.addBytes(record.length);
    this.state.prefixUsage?.count(req.key, 0, req.key.length, record.length, 1);
    counters.puts++;
    counters.putBytes += req.key.length + value.length;
    this.publish(EventType.Put, record);
    if (oldLease === lease) return;
    if (oldLease !== NO_LEASE) this.leases.detach(oldLease, req.key);
    if (lease !== NO_LEASE) this.leases.attach(lease, req.key);
  }

  /**
   * Deletes every live key in a range.
   * @param out receives the body of the DeleteRangeResponse (deleted, prev_kvs), if a client is waiting
   * @returns the number of keys deleted
   */
  *deleteRange(req: DeleteRangeRequest, out: WireWriter | undefined): Steps<number> {
    const { room } = this;
    const refs = req.rangeEnd.length === 0 ? this.liveKey(req.key) : yield* this.liveKeysIn(req);
    this.state.counters.deletes++;
    if (refs.length > 0) out?.field(TAG_DELETED, refs.length);
    for (let i = 0; i < refs.length; i++) {
      if (req.prevKv && out !== undefined) {
        if (room.isShort(out)) yield* room.extend(out);
        if (room.left(out) >= 0) out.bytesField(TAG_DELETE_PREV_KVS, this.newestRecord(refs[i]));
      }
      this.delete(refs[i]);
      if (this.budget.spend()) yield;
    }
    return refs.length;
  }

  /** True if the range has a live key. */
  wouldDelete(req: DeleteRangeRequest): boolean {
    const { index } = this.state;
    if (req.rangeEnd.length === 0) return index.isLive(index.find(req.key));
    this.cursor.index = index;
    this.cursor.seek(req.key, exclusiveEndOf(req.key, req.rangeEnd), this.main, false);
    return this.cursor.next();
  }

  /** Deletes the live ones of these distinct keys, in key order. It reads all of them before it deletes any. */
  *deleteKeys(keys: Iterable<Uint8Array>): Steps {
    const { counters, index } = this.state;
    const refs = new RefList();
    for (const key of keys) {
      const found = index.find(key);
      if (index.isLive(found)) refs.push(found);
      if (this.budget.spend()) yield;
    }
    const sorted = refs.view();
    if (sorted.length > 1) yield* sortRefs(index.entries, sorted);
    counters.deletes += sorted.length;
    for (const ref of sorted) {
      this.delete(ref);
      if (this.budget.spend()) yield;
    }
  }

  private liveKey(key: Uint8Array): number[] {
    const found = this.state.index.find(key);
    return this.state.index.isLive(found) ? [found] : [];
  }

  private *liveKeysIn({ key, rangeEnd }: DeleteRangeRequest): Steps<Uint32Array> {
    const { budget, cursor, state } = this;
    const refs = new RefList();
    cursor.index = state.index;
    cursor.seek(key, exclusiveEndOf(key, rangeEnd), this.main, false);
    for (let isFound: boolean | undefined; isFound !== false;) {
      isFound = cursor.nextInLeaf();
      if (isFound) refs.push(cursor.ref);
      if (budget.spend(1 + cursor.takeSkipped())) yield* cursor.pause(state);
    }
    return refs.view();
  }

  private delete(ref: number): void {
    const { backend, index } = this.state;
    const lease = index.leaseOf(ref);
    const sub = this.changes++;
    index.tombstone(ref, this.main, sub);
    const record = this.records.tombstone(index.entries, ref);
    backend.appendRevision(this.main, sub, true, record);
    this.state.logSpace += backend.spaceOf(record.length);
    this.budget.addBytes(record.length);
    this.publish(EventType.Delete, record);
    if (lease !== NO_LEASE) this.leases.detach(lease, index.entries.keyView(ref));
  }

  private publish(type: EventType, record: Uint8Array): void {
    if (!this.hasAllEvents) return;
    const claim = this.sink?.revisionClaim;
    // The first watcher may arrive between two steps, and must not take the later events for the whole revision.
    // A write does not wait for the memory of its events, which catch-up can read from history.
    this.hasAllEvents = this.sink?.wantsEvents === true && (claim?.renew() ?? "granted") === "granted";
    if (this.hasAllEvents) {
      claim?.use(eventBytes(record));
      this.events.push(new SharedEvent(this.main, type === EventType.Delete, record));
    } else if (this.events.length > 0) this.events = [];
  }

  private newestRecord(ref: number): Uint8Array {
    const { entries } = this.state.index;
    const record = readStored(this.state, entries.main(ref), entries.sub(ref));
    this.budget.addBytes(record.length);
    return record;
  }
}
