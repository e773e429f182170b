// The in-memory key index, which maps every key to all of its uncompacted revisions. Values are stored in the
// backend by revision, so a read first asks this index which revision the key had at the requested time.
//
// This class keeps five structures consistent with each other:
// - `KeyEntries` has one memory block per key, with its bytes and its newest revision.
// - `KeyHistory` has the older revisions.
// - `KeyTable` serves point lookups.
// - `OrderedKeys` serves range scans and counts.
// - `LeaseSlots` maps keys to their leases.
//
// Invariants: every key that has an entry is in the ordered keys; the revisions of a key are strictly
// increasing; `liveKeys` and the per-leaf counts equal what a scan of all entries would find.
//
// Compaction at R retains each key's newest revision <= R, unless that is a tombstone, and all later
// revisions. It changes nothing that a read at R or later can see, so it can proceed key by key while
// requests are served.

import { panic, runSteps, type Steps } from "#base";
import { type LeaseId, NO_LEASE } from "#proto";
import { KeyEntries } from "./entry.js";
import { hashBytes, KeyTable, UNSETTLED } from "./hash.js";
import { KeyHistory, KeyRevision } from "./history.js";
import { LeaseSlots } from "./lease-slots.js";
import { OrderedKeys } from "./order.js";
import type { Pieces } from "./pieces.js";
import { RefList } from "./ref-list.js";

/** What the hash table and the ordered keys take per key, with their unused slots. */
const LOOKUP_BYTES_PER_KEY = 24;

export class KeyIndex {
  readonly entries = new KeyEntries();
  readonly order = new OrderedKeys(this.entries);
  /** The number of live keys, meaning those whose newest revision is not a tombstone. */
  liveKeys = 0;
  /** The number of keys that have any revision left, including deleted keys. */
  keys = 0;
  /** The revision created by the last `put` or `tombstone` call. */
  readonly newest = new KeyRevision();
  /** Set by `compactKey`: true if the key keeps a record at or below the compaction revision in the log. */
  keptOlder = false;
  private readonly kept = new KeyRevision();
  private readonly table = new KeyTable(this.entries);
  private readonly history = new KeyHistory(this.entries.memory);
  private readonly leases = new LeaseSlots();
  /** The keys of a bulk load that are not in the ordered keys yet. */
  private unsorted: RefList | undefined = undefined;

  /**
   * Returns the key's ref, or 0 if it is not in the index. The ref is valid until the next compaction step,
   * which may remove keys.
   */
  find(key: Uint8Array, hash = hashBytes(key)): number {
    const ref = this.table.find(key, hash);
    if (ref !== UNSETTLED) return ref;
    return this.order.locate(key) ? this.order.refAt(this.order.leafAt, this.order.slotAt) : 0;
  }

  /** True if `ref` is a key whose newest revision is not a tombstone. */
  isLive(ref: number): boolean {
    return ref !== 0 && !this.entries.isTombstone(ref);
  }

  /** The key's lease as of its newest revision. */
  leaseOf(ref: number): LeaseId {
    const slot = this.entries.leaseSlot(ref);
    return slot === 0 ? NO_LEASE : this.leases.id(slot);
  }

  /** The lease of the key's revision `main`, or undefined if only that revision's record has it. */
  leaseAt(ref: number, main: number): LeaseId | undefined {
    if (this.leases.isUnused) return NO_LEASE;
    return this.entries.main(ref) === main ? this.leaseOf(ref) : undefined;
  }

  /** Reads the revision that `key` had at `atRevision`. Returns false if the key did not exist then. */
  get(key: Uint8Array, atRevision: number, into: KeyRevision): boolean {
    const ref = this.find(key);
    return ref !== 0 && this.resolve(ref, atRevision, into);
  }

  /**
   * Like `get`, for a key whose ref is known.
   * @param isBrief skips the create revision and version, whose lookup may cost a cache miss
   */
  resolve(ref: number, atRevision: number, into: KeyRevision, isBrief = false): boolean {
    const { entries } = this;
    if (entries.main(ref) <= atRevision) {
      if (entries.isTombstone(ref)) return false;
      if (!isBrief) {
        entries.read(ref, into);
        return true;
      }
      into.main = entries.main(ref);
      into.sub = entries.sub(ref);
      into.tombstone = false;
      return true;
    }
    const older = entries.older(ref);
    return older !== 0 && this.history.find(older, atRevision, into) && !into.tombstone;
  }

  /**
   * Records a put. Sets `newest`.
   * @param found `find(key)`
   */
  put(key: Uint8Array, found: number, main: number, sub: number, lease: LeaseId): void {
    const { entries, newest } = this;
    if (found === 0) return this.add(key, main, sub, lease);
    this.retire(found, main, sub);
    const wasDead = newest.tombstone;
    newest.main = main;
    newest.sub = sub;
    newest.tombstone = false;
    if (wasDead) newest.created = main;
    newest.version++; // A tombstone has version 0, so a recreated key starts at 1.
    entries.write(found, newest);
    if (wasDead) this.adjustLiveCount(found, 1, main);
    if (lease !== NO_LEASE || entries.leaseSlot(found) !== 0) this.setLease(found, lease);
  }

  /** Records the deletion of a live key. */
  tombstone(ref: number, main: number, sub: number): void {
    if (!this.isLive(ref)) panic("tombstone on a key that does not exist", { main, sub });
    this.retire(ref, main, sub);
    const { newest } = this;
    newest.main = main;
    newest.sub = sub;
    newest.tombstone = true;
    newest.created = newest.version = 0;
    this.entries.write(ref, newest);
    this.adjustLiveCount(ref, -1, main);
    if (this.entries.leaseSlot(ref) !== 0) this.setLease(ref, NO_LEASE);
  }

  /**
   * Starts a bulk load of an empty index. Until `endRestore` sorts the keys, only `restore` may be called.
   */
  beginRestore(): void {
    this.unsorted = new RefList();
  }

  /**
   * Loads one record of the revision log at startup. Records must arrive in ascending order. The key is
   * `bytes[start, end)`. The create revision and version come from the record, because the key's earlier
   * records may have been compacted.
   */
  restore(
    bytes: Uint8Array,
    start: number,
    end: number,
    main: number,
    sub: number,
    tombstone: boolean,
    created: number,
    version: number,
    lease: LeaseId,
  ): void {
    const { entries, newest } = this;
    const hash = hashBytes(bytes, start, end);
    let found = this.table.find(bytes, hash, start, end);
    if (found === UNSETTLED) {
      // Only the ordered keys can settle this lookup, so build them now and insert the remaining keys one by
      // one.
      runSteps(this.endRestore());
      found = this.find(bytes.subarray(start, end), hash);
    }
    // The log keeps the tombstones of its compaction revision for watches, but no read needs them.
    if (tombstone && found === 0) return;
    const wasLive = this.isLive(found);
    if (found !== 0) this.retire(found, main, sub);
    const ref = found === 0 ? entries.create(bytes, start, end) : found;
    newest.main = main;
    newest.sub = sub;
    newest.tombstone = tombstone;
    newest.created = tombstone ? 0 : created;
    newest.version = tombstone ? 0 : version;
    entries.write(ref, newest);
    if (lease !== NO_LEASE || !this.leases.isEmpty) this.setLease(ref, lease);
    if (found === 0) {
      this.table.insert(hash, ref);
      if (this.unsorted !== undefined) this.unsorted.push(ref);
      else this.order.insert(entries.keyView(ref), ref, false, main);
      this.keys++;
    }
    if (wasLive === tombstone) this.adjustLiveCount(ref, tombstone ? -1 : 1, main);
  }

  *endRestore(): Steps {
    if (this.unsorted === undefined) return;
    yield* this.order.build(this.unsorted.view());
    this.unsorted = undefined;
  }

  /** Yields views of the index's memory, for a later `load`. They are valid until the index changes. */
  *save(): Generator<ArrayBufferView> {
    yield Float64Array.of(this.keys, this.liveKeys);
    for (const part of this.parts) yield* part.save();
  }

  /** Loads the memory that `save` produced. The index must be empty. */
  load(pieces: Pieces): void {
    [this.keys, this.liveKeys] = pieces.numbers();
    for (const part of this.parts) part.load(pieces);
  }

  /**
   * Drops the revisions of a key that no read can reach at `revision` or later. Sets `keptOlder`.
   * @returns true if nothing remains and the caller has to remove the key
   */
  compactKey(ref: number, revision: number): boolean {
    const { entries, history, kept } = this;
    const older = entries.older(ref);
    if (entries.main(ref) <= revision) {
      if (older !== 0) {
        history.drop(older);
        entries.setOlder(ref, 0);
      }
      this.keptOlder = !entries.isTombstone(ref) || entries.main(ref) === revision;
      return entries.isTombstone(ref);
    }
    this.keptOlder = history.find(older, revision, kept) && (!kept.tombstone || kept.main === revision);
    if (older !== 0) entries.setOlder(ref, history.dropBefore(older, revision));
    return false;
  }

  /**
   * Removes the key at the given position in the ordered keys, after `compactKey` has returned true for it.
   */
  removeAt(position: number, slot: number): void {
    const ref = this.order.refAt(position, slot);
    this.order.removeAt(position, slot);
    this.table.remove(hashBytes(this.entries.keyView(ref)), ref);
    this.entries.destroy(ref);
    this.keys--;
  }

  /** Calls `visit` for every key with a lease. The index must not change between the steps. */
  *forEachLeased(visit: (key: Uint8Array, lease: LeaseId) => void): Steps {
    if (this.leases.isEmpty) return;
    for (let position = 0; position < this.order.leafCount; position++) {
      for (let slot = 0; slot < this.order.keyCount(position); slot++) {
        const ref = this.order.refAt(position, slot);
        if (this.entries.leaseSlot(ref) !== 0) visit(this.entries.keyView(ref), this.leaseOf(ref));
      }
      yield;
    }
  }

  /** The approximate memory of the keys and their revisions. */
  get bytes(): number {
    return this.entries.memory.bytesUsed + this.keys * LOOKUP_BYTES_PER_KEY;
  }

  /**
   * True if most of the index's memory belonged to keys that have been removed, so that a rebuilt index would
   * be smaller.
   */
  get isSparse(): boolean {
    const { bytesUsed, bytesReserved } = this.entries.memory;
    return bytesUsed < bytesReserved / 2;
  }

  private get parts() {
    return [this.entries.memory, this.table, this.order, this.leases];
  }

  private add(key: Uint8Array, main: number, sub: number, lease: LeaseId): void {
    const ref = this.entries.create(key);
    const { newest } = this;
    newest.main = newest.created = main;
    newest.sub = sub;
    newest.tombstone = false;
    newest.version = 1;
    this.entries.write(ref, newest);
    this.table.insert(hashBytes(key), ref);
    this.order.insert(key, ref, true, main);
    this.keys++;
    this.liveKeys++;
    if (lease !== NO_LEASE) this.setLease(ref, lease);
  }

  /**
   * Moves the key's newest revision into its history, to make way for (main, sub). A copy remains in
   * `newest`.
   */
  private retire(ref: number, main: number, sub: number): void {
    const { entries, newest } = this;
    entries.read(ref, newest);
    if (main < newest.main || (main === newest.main && sub <= newest.sub))
      panic("revision of a key goes backwards", { main, sub, oldMain: newest.main, oldSub: newest.sub });
    entries.setOlder(ref, this.history.push(entries.older(ref), newest));
  }

  private adjustLiveCount(ref: number, change: number, main: number): void {
    this.liveKeys += change;
    // During a bulk load, the per-leaf counts are computed when the keys are sorted.
    if (this.unsorted !== undefined) return;
    if (!this.order.locateRef(ref)) panic("a key is missing from the ordered keys", { main });
    this.order.adjustLiveCount(this.order.leafAt, change, main);
  }

  private setLease(ref: number, lease: LeaseId): void {
    const slot = this.leases.acquire(lease);
    this.leases.release(this.entries.leaseSlot(ref));
    this.entries.setLeaseSlot(ref, slot);
  }
}
