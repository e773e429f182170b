// Collects the writes of one future database transaction. Their bytes are in shared memory, which the commit
// thread reads without a copy. Lists of offsets locate each record, both for that thread and for reads, which
// see the writes immediately. A put costs the main thread one copy of its bytes, and no allocation.

import { assert, copyInto, latin1Text } from "#base";
import { type BucketName, writeRevisionKey } from "#proto";
import { type ChangeFields, ChangeList, DELETED } from "../bbolt/changes.js";
import { REVISION_KEY } from "../bbolt/keys.js";
import { ScratchMemory } from "../bbolt/scratch-memory.js";
import { REVISION_BUCKET } from "./backend.js";
import { exchangeMain, exchangeSub } from "./exchange.js";

/** A record of a small bucket. A null value marks a deletion. */
export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** Changes of one bucket, on their way to the thread that commits. */
export type BucketChanges = readonly [bucket: string, changes: ChangeFields];

export class WriteBatch {
  /** The number of operations, and the size of their records. */
  count = 0;
  bytes = 0;
  /** Appended revisions, in ascending order. */
  appended = new ChangeList(REVISION_KEY, true);
  /** Deleted revisions, which may have been appended by any batch. */
  readonly deleted = new ChangeList(REVISION_KEY);
  /** Records of the small buckets by `latin1Text`. */
  readonly buckets = new Map<BucketName, Map<string, Entry>>();
  private readonly memory = new ScratchMemory();

  appendRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void {
    const keyLength = tombstone ? REVISION_KEY + 1 : REVISION_KEY;
    const start = this.allocate(keyLength + value.length);
    const { chunk } = this.memory;
    writeRevisionKey(chunk, main, sub, tombstone, start);
    copyInto(chunk, start + keyLength, value, 0, value.length);
    this.appended.add(chunk, start, keyLength, value.length);
  }

  deleteRevision(main: number, sub: number): void {
    const start = this.allocate(REVISION_KEY);
    writeRevisionKey(this.memory.chunk, main, sub, false, start);
    this.deleted.add(this.memory.chunk, start, REVISION_KEY, DELETED);
  }

  /** @param value null to delete the key */
  set(bucket: BucketName, key: Uint8Array, value: Uint8Array | null): void {
    assert(key.length > 0, "empty key in a bucket");
    const entries = this.buckets.get(bucket) ?? new Map<string, Entry>();
    this.buckets.set(bucket, entries);
    entries.set(latin1Text(key), { key, value });
    this.count++;
    this.bytes += key.length + (value?.length ?? 0);
  }

  /** Returns the main revision of an appended record, by default of the last; 0 if there is none. */
  mainAt(at = this.appended.count - 1): number {
    return at < 0 ? 0 : exchangeMain(this.appended.sourceOf(at), this.appended.starts[at]);
  }

  /** Moves the records after revision `main` into a new batch. */
  splitAfter(main: number): WriteBatch {
    const { appended } = this;
    const rest = new WriteBatch();
    let kept = appended.count;
    while (this.mainAt(kept - 1) > main) kept--;
    for (let at = kept; at < appended.count; at++) {
      const [bytes, key, keyLength] = [appended.sourceOf(at), appended.starts[at], appended.keyLengths[at]];
      const value = bytes.subarray(key + keyLength, key + keyLength + appended.valueLengths[at]);
      rest.appendRevision(this.mainAt(at), exchangeSub(bytes, key), keyLength > REVISION_KEY, value);
    }
    appended.truncate(kept);
    this.count -= rest.count;
    this.bytes -= rest.bytes;
    return rest;
  }

  /** Takes over the records of a batch from `splitAfter`, without copying their bytes. */
  join(rest: WriteBatch): void {
    if (this.appended.count === 0) this.appended = rest.appended;
    else this.appended.addAll(rest.appended, rest.appended.count);
    this.memory.adopt(rest.memory);
    this.count += rest.count;
    this.bytes += rest.bytes;
  }

  /** Returns all changes, for the transaction. */
  changes(): BucketChanges[] {
    const small = Array.from(this.buckets, ([bucket, entries]): BucketChanges => {
      const list = new ChangeList(Number.MAX_SAFE_INTEGER);
      for (const { key, value } of entries.values()) this.write(list, key, value);
      return [bucket, list.fields()];
    });
    return [[REVISION_BUCKET, this.appended.fields()], [REVISION_BUCKET, this.deleted.fields()], ...small];
  }

  /** Empties the batch, but keeps its memory. */
  reset(): void {
    this.count = 0;
    this.bytes = 0;
    this.appended.clear();
    this.deleted.clear();
    this.buckets.clear();
    this.memory.reset();
  }

  private write(list: ChangeList, key: Uint8Array, value: Uint8Array | null): void {
    const length = value?.length ?? DELETED;
    const start = this.memory.allocate(key.length + Math.max(0, length));
    const { chunk } = this.memory;
    chunk.set(key, start);
    if (value !== null) chunk.set(value, start + key.length);
    list.add(chunk, start, key.length, length);
  }

  private allocate(bytes: number): number {
    this.count++;
    this.bytes += bytes;
    return this.memory.allocate(bytes);
  }
}
