// One lease: its TTL, its expiry time (tracked only by the leader, here called the primary), and its attached
// keys. Keys are stored as Latin-1 strings, which take one byte per character and sort in the same order as
// the bytes.

import { latin1Bytes, latin1Text, printable, runSteps, type Steps } from "#base";
import type { LeaseId } from "#proto";

/** The expiry time of a lease on a member that is not the primary. */
export const FOREVER = Number.POSITIVE_INFINITY;
/** How many keys one step of a listing sorts or converts. */
const STEP_KEYS = 1024;

/** Returns the approximate memory of a lease's copy of a key: a string, and its entry in a set. */
export function attachedBytes(key: Uint8Array): number {
  return key.length + 64;
}

export class Lease {
  /** Primary only: a checkpoint has been proposed and is not known to have been applied. */
  isCheckpointing = false;
  /** The expiry time in milliseconds on the lessor's clock, or FOREVER if this member is not the primary. */
  expiryMs = FOREVER;
  /** The index of the entry that granted the lease, or 0 if it was loaded from the database. */
  grantIndex = 0;
  /** Primary only: since it became the primary, this member has renewed the lease or reported its TTL. */
  isPromised = false;
  /** Primary only: the expiry has been detected, and the revocation is proposed or queued. */
  isExpired = false;
  /** Primary only: when the next checkpoint is due. */
  checkpointMs = FOREVER;
  /** Counts the leases of the client that asked this member for the lease. Not replicated, and not stored. */
  grantee: { countLeases(change: number): void } | undefined = undefined;
  keySet: Set<string> | undefined = undefined;

  constructor(
    readonly id: LeaseId,
    /** The granted TTL in seconds, after it was raised to the minimum. */
    readonly ttl: number,
    /**
     * The remaining TTL in seconds at the last checkpoint. It is 0 if there is no checkpoint, or if a renewal
     * cleared it.
     */
    public remainingTtl: number,
  ) {}

  /**
   * The TTL in seconds that a new primary starts from: the checkpointed remainder if there is one, otherwise
   * the full TTL.
   */
  get effectiveTtl(): number {
    return this.remainingTtl > 0 ? this.remainingTtl : this.ttl;
  }

  get hasKeys(): boolean {
    return this.keySet !== undefined && this.keySet.size > 0;
  }

  get keyCount(): number {
    return this.keySet?.size ?? 0;
  }

  /** Returns false if the key was attached already. */
  attach(key: Uint8Array): boolean {
    if (this.keySet === undefined) this.keySet = new Set();
    const { size } = this.keySet;
    return this.keySet.add(latin1Text(key)).size > size;
  }

  /** Returns false if the key was not attached. */
  detach(key: Uint8Array): boolean {
    return this.keySet?.delete(latin1Text(key)) ?? false;
  }

  keys(): Uint8Array[] {
    return this.keySet === undefined ? [] : Array.from(this.keySet, latin1Bytes);
  }

  /** Like `keys`, without building a list. */
  *eachKey(): Generator<Uint8Array> {
    for (const key of this.keySet ?? []) yield latin1Bytes(key);
  }

  sortedKeys(): Uint8Array[] {
    return runSteps(this.sortedKeysInSteps());
  }

  /** Returns the keys that the lease has at the first step. */
  *sortedKeysInSteps(): Steps<Uint8Array[]> {
    const keys: Uint8Array[] = [];
    for (const key of yield* mergeSort(Array.from(this.keySet ?? [])))
      if (keys.push(latin1Bytes(key)) % STEP_KEYS === 0) yield;
    return keys;
  }

  /** Describes the lease. `nowMs` is the time on the lessor's clock. */
  describe(nowMs: number): string {
    const left = this.expiryMs === FOREVER ? "forever" : `${this.expiryMs - nowMs}ms`;
    const checkpointed = this.remainingTtl > 0 ? ` remaining=${this.remainingTtl}` : "";
    const keys = this.sortedKeys().map(printable).join(",");
    return `${this.id} ttl=${this.ttl}${checkpointed} ends=${left}${keys === "" ? "" : ` keys=${keys}`}`;
  }
}

/** Collects the keys of a snapshot's leases before those leases are loaded. */
export class LeaseKeys {
  readonly byLease = new Map<LeaseId, Set<string>>();
  bytes = 0;

  attach(id: LeaseId, key: Uint8Array): void {
    this.bytes += attachedBytes(key);
    this.byLease.set(id, (this.byLease.get(id) ?? new Set<string>()).add(latin1Text(key)));
  }
}

function* mergeSort(keys: string[]): Steps<string[]> {
  if (keys.length <= STEP_KEYS) return keys.sort();
  const left = yield* mergeSort(keys.slice(0, keys.length >> 1));
  const right = yield* mergeSort(keys.slice(left.length));
  for (let at = 0, l = 0, r = 0; at < keys.length; at++) {
    keys[at] = r === right.length || (l < left.length && left[l] < right[r]) ? left[l++] : right[r++];
    if (at % STEP_KEYS === 0) yield;
  }
  return keys;
}
