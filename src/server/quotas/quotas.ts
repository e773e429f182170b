// Enforces --prefix-quotas on the writes that this member proposes. Nothing is checked while an entry is applied,
// so members with other quotas or none cannot diverge. mvcc/prefix-usage.ts counts what is stored.
//
// A write is also charged while it is in flight, or one burst could swallow the reserve. What other members have in
// flight is unknown here, and can exceed a limit.

import { latin1Bytes, quoteBytes, utf8Text, ValueError } from "#base";
import { parseQuotaSize } from "#config";
import { type PrefixCounter, putCost, type Store } from "#mvcc";
import {
  PutRequest,
  prefixQuotaExceeded,
  QUOTA_KEY_PREFIX,
  type RequestOp,
  type RpcError,
  TxnRequest,
} from "#proto";
import { size } from "#text";
import { reserveFactor } from "./reserve.js";

/** A longer value of a quota key is no size, and is not worth decoding. */
const SIZE_TEXT_BYTES_MAX = 64;

/** What a write adds to one prefix at most. */
export interface Charge {
  readonly counter: PrefixCounter;
  bytes: number;
  readonly puts: PutRequest[];
}

export interface QuotaUse {
  readonly prefix: Uint8Array;
  readonly usedBytes: number;
  readonly limitBytes: number;
  readonly rejected: number;
}

export class Quotas {
  /** The bytes in flight by prefix. A snapshot replaces the counters, and a new prefix has none yet. */
  private readonly inFlight = new Map<string, number>();

  /** @param store must count prefixes */
  constructor(private readonly store: Store) {}

  /** Returns one charge for each prefix that the request may write to. Of two branches, the larger counts. */
  chargesOf(op: RequestOp): Charge[] {
    if (op instanceof PutRequest)
      return this.store
        .prefixUsage!.countersOf(op.key)
        .map((counter) => ({ counter, bytes: this.costOf(op), puts: [op] }));
    if (!(op instanceof TxnRequest)) return [];
    return merged([...this.chargesOfBranch(op.success), ...this.chargesOfBranch(op.failure)], Math.max);
  }

  /** Returns the counter of a prefix that has no room for its charge, even in its reserve. */
  exceeded(charges: readonly Charge[]): PrefixCounter | undefined {
    for (const { counter, bytes, puts } of charges) {
      const after = this.useOf(counter) + bytes;
      if (after <= counter.table.rule.limitBytes) continue;
      const limit = this.limitOf(counter);
      if (after > limit && puts.some((put) => after > limit * this.reserveOf(put, limit))) return counter;
    }
    return undefined;
  }

  /** Counts a rejection, and returns its error. */
  reject(counter: PrefixCounter): RpcError {
    counter.rejected++;
    return prefixQuotaExceeded(
      quoteBytes(latin1Bytes(counter.prefix)),
      size(this.useOf(counter)),
      size(this.limitOf(counter)),
    );
  }

  /** Charges a write until the returned function is called. That does not retain the request. */
  hold(charges: readonly Charge[]): () => void {
    for (const { counter, bytes, puts } of charges) {
      this.addInFlight(counter, bytes);
      puts.length = 0;
    }
    return () => {
      for (const { counter, bytes } of charges) this.addInFlight(counter, -bytes);
    };
  }

  /** Returns the prefixes that hold data, the fullest first. */
  list(): QuotaUse[] {
    const uses = this.store.prefixUsage!.all().map((counter) => ({
      prefix: latin1Bytes(counter.prefix),
      usedBytes: counter.bytes,
      limitBytes: this.limitOf(counter),
      rejected: counter.rejected,
    }));
    return uses.sort((a, b) => b.usedBytes / b.limitBytes - a.usedBytes / a.limitBytes);
  }

  private chargesOfBranch(ops: readonly RequestOp[]): Charge[] {
    const charges = ops.flatMap((op) => this.chargesOf(op));
    return merged(charges, (a, b) => a + b);
  }

  private addInFlight({ prefix }: PrefixCounter, bytes: number): void {
    const sum = (this.inFlight.get(prefix) ?? 0) + bytes;
    if (sum === 0) this.inFlight.delete(prefix);
    else this.inFlight.set(prefix, sum);
  }

  private useOf({ bytes, prefix }: PrefixCounter): number {
    return bytes + (this.inFlight.get(prefix) ?? 0);
  }

  /** A quota key can only raise the limit of the flag, so a write below that limit need not read it. */
  private limitOf({ prefix, table }: PrefixCounter): number {
    const { limitBytes } = table.rule;
    const value = this.store.currentValue(latin1Bytes(QUOTA_KEY_PREFIX + prefix));
    if (value === undefined || value.length > SIZE_TEXT_BYTES_MAX) return limitBytes;
    try {
      return Math.max(limitBytes, parseQuotaSize(utf8Text(value)));
    } catch (error) {
      if (error instanceof ValueError) return limitBytes;
      throw error;
    }
  }

  private costOf(put: PutRequest): number {
    return putCost(put) + (put.ignoreValue ? this.storedBytes(put) : 0);
  }

  private storedBytes({ key }: PutRequest): number {
    return this.store.currentValue(key)?.length ?? 0;
  }

  private reserveOf(put: PutRequest, limitBytes: number): number {
    const updates = this.store.updatesSinceCompaction(put.key);
    const storedBytes = (): number => this.storedBytes(put);
    const valueBytes = put.ignoreValue ? storedBytes() : put.valueLength;
    const historyBytes = updates === undefined ? undefined : updates * this.costOf(put);
    return reserveFactor({ valueBytes, historyBytes, storedBytes }, limitBytes);
  }
}

/** Combines the charges of each prefix into the first of them. */
function merged(charges: Charge[], combine: (a: number, b: number) => number): Charge[] {
  if (charges.length <= 1) return charges;
  const byPrefix = new Map<string, Charge>();
  for (const charge of charges) {
    const first = byPrefix.get(charge.counter.prefix);
    if (first === undefined) byPrefix.set(charge.counter.prefix, charge);
    else {
      first.bytes = combine(first.bytes, charge.bytes);
      for (const put of charge.puts) first.puts.push(put);
    }
  }
  return [...byPrefix.values()];
}
