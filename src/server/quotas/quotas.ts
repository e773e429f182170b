// Enforces --prefix-quotas on the writes that this member proposes. Nothing is checked while an entry is applied,
// so members with other quotas or none cannot diverge. mvcc/prefix-usage.ts counts what is stored.
//
// A write is also charged while it is in flight, or one burst could swallow the reserve. What other members have in
// flight is unknown here, and can exceed a limit.

import { latin1Bytes, latin1Text, quoteBytes, utf8Text, ValueError } from "#base";
import { parseQuotaSize } from "#config";
import { type PrefixCounter, putCost, type Store } from "#mvcc";
import {
  type PutHead,
  PutRequest,
  prefixQuotaExceeded,
  QUOTA_KEY_PREFIX,
  type RequestOp,
  type RpcError,
  TxnRequest,
} from "#proto";
import type { Quota } from "#replica";
import { size } from "#text";
import { type Tier, tierOf } from "./reserve.js";

/** A longer value of a quota key is no size, and is not worth decoding. */
const SIZE_TEXT_BYTES_MAX = 64;

/** Puts that have not been authorized yet may occupy this share of the room that a prefix has left. */
const UNCHECKED_SHARE = 1 / 8;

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
  /** The limit of the flag. */
  readonly defaultLimitBytes: number;
  readonly rejected: number;
}

export class Quotas {
  /** @param store must count prefixes */
  constructor(
    private readonly store: Store,
    private readonly space: Pick<Quota, "freeBytes">,
  ) {}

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
      const after = counter.bytes + counter.inFlight + bytes;
      if (after <= counter.table.rule.limitBytes) continue;
      const limit = this.limitOf(counter);
      if (after <= limit) continue;
      const freeAfter = this.space.freeBytes - counter.inFlight - bytes;
      const fits = ({ use, leavesFree }: Tier): boolean =>
        after <= use * limit && freeAfter >= leavesFree * limit;
      if (!puts.every((put) => fits(this.tierOf(put, limit)))) return counter;
    }
    return undefined;
  }

  /** Counts a rejection, and returns its error. */
  reject(counter: PrefixCounter): RpcError {
    counter.rejected++;
    return prefixQuotaExceeded(
      quoteBytes(latin1Bytes(counter.prefix)),
      size(counter.bytes + counter.inFlight),
      size(this.limitOf(counter)),
    );
  }

  /** Charges a write until the returned function is called. That does not retain the request. */
  hold(charges: readonly Charge[]): () => void {
    for (const { counter, bytes, puts } of charges) {
      counter.table.add(counter, 0, bytes);
      puts.length = 0;
    }
    return () => {
      for (const { counter, bytes } of charges) counter.table.add(counter, 0, -bytes);
    };
  }

  /** The hot path: like `hold`, for a put that is far from every limit. Returns undefined for any other. */
  holdIfAmple(message: Uint8Array, head: PutHead): (() => void) | undefined {
    if (head.ignoreValue) return undefined;
    const cost = putCost(head);
    const counters = this.store.prefixUsage!.countersOf(message, head.keyEnd - head.keyLength, head.keyEnd);
    for (const { bytes, inFlight, table } of counters)
      if (inFlight + cost > UNCHECKED_SHARE * (table.rule.limitBytes - bytes)) return undefined;
    // Nearly every put passes here, so it does not build the charges that `hold` takes.
    for (const counter of counters) counter.table.add(counter, 0, cost);
    return () => {
      for (const counter of counters) counter.table.add(counter, 0, -cost);
    };
  }

  /** Returns the fullest of the visible prefixes that hold data. */
  fullest(count: number, isVisible = (_prefix: Uint8Array): boolean => true): QuotaUse[] {
    const shareMax = ({ bytes, table }: PrefixCounter): number => bytes / table.rule.limitBytes;
    const uses: QuotaUse[] = [];
    let settled = 0;
    // Only a raised limit can change this order, so the limits of the remaining prefixes need not be read.
    for (const counter of this.store.prefixUsage!.all().sort((a, b) => shareMax(b) - shareMax(a))) {
      if (!isVisible(latin1Bytes(counter.prefix))) continue;
      const use = this.describe(counter);
      uses.push(use);
      if (use.limitBytes === use.defaultLimitBytes && ++settled >= count) break;
    }
    return uses.sort((a, b) => b.usedBytes / b.limitBytes - a.usedBytes / a.limitBytes).slice(0, count);
  }

  /** Returns the quota of exactly this prefix, even if it holds no data. */
  find(prefix: Uint8Array): QuotaUse | undefined {
    const [usage, name] = [this.store.prefixUsage!, latin1Text(prefix)];
    const counter = [...usage.countersOf(prefix), ...usage.all()].find((one) => one.prefix === name);
    return counter && this.describe(counter);
  }

  private describe(counter: PrefixCounter): QuotaUse {
    return {
      prefix: latin1Bytes(counter.prefix),
      usedBytes: counter.bytes,
      limitBytes: this.limitOf(counter),
      defaultLimitBytes: counter.table.rule.limitBytes,
      rejected: counter.rejected,
    };
  }

  private chargesOfBranch(ops: readonly RequestOp[]): Charge[] {
    const charges = ops.flatMap((op) => this.chargesOf(op));
    return merged(charges, (a, b) => a + b);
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

  private tierOf(put: PutRequest, limitBytes: number): Tier {
    const updates = this.store.updatesSinceCompaction(put.key);
    const storedBytes = (): number => this.storedBytes(put);
    const valueBytes = put.ignoreValue ? storedBytes() : put.valueLength;
    const historyBytes = updates === undefined ? undefined : updates * this.costOf(put);
    return tierOf({ valueBytes, historyBytes, storedBytes }, limitBytes);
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
