// The counters of the prefixes that one pattern of --prefix-quotas matches. It is a hash table over the bytes of
// keys, so that counting a record allocates nothing (`npm run bench -- --only quotas`).
//
// A prefix is identified by a 64-bit fingerprint of what its wildcards match, because comparing its bytes too is a
// large part of the cost. Two prefixes with the same fingerprint would only share a quota.
//
// Prefixes are Latin-1 strings here, with one character for each byte.

import { latin1Bytes, latin1Text } from "#base";
import { PREFIX_BYTES_MAX, PREFIXES_MAX } from "./limits.js";

const STAR = 0x2a;
const SLASH = 0x2f;
const BUCKET_BITS = 14;

export interface PrefixRule {
  /** Each `*` is followed by `/`, and matches everything up to the next `/`. */
  readonly pattern: Uint8Array;
  readonly limitBytes: number;
}

export class PrefixCounter {
  bytes = 0;
  /** The bytes of the writes that this member has admitted, and that have not ended yet. */
  inFlight = 0;
  /** The writes that this member has rejected since it began to count the prefix. */
  rejected = 0;
  next: PrefixCounter | undefined = undefined;

  constructor(
    readonly prefix: string,
    readonly table: PrefixTable,
    readonly high: number,
    readonly low: number,
  ) {}
}

export class PrefixTable {
  /** The number of wildcards in the pattern. */
  readonly stars: number;
  /** Shared by the prefixes that appear after PREFIXES_MAX others. */
  readonly others: PrefixCounter;
  /** The counters that are in use, without `others`. */
  readonly counters = new Set<PrefixCounter>();
  private readonly buckets = new Array<PrefixCounter | undefined>(1 << BUCKET_BITS).fill(undefined);
  /** The two halves of the fingerprint that the last `match` has computed. */
  private high = 0;
  private low = 0;

  constructor(readonly rule: PrefixRule) {
    const { pattern } = rule;
    this.stars = pattern.filter((byte) => byte === STAR).length;
    this.others = new PrefixCounter(`${latin1Text(pattern)}(others)`, this, 0, 0);
  }

  /** Returns the length of the prefix of the key `bytes[start, end)` that matches the pattern, or 0. */
  match(bytes: Uint8Array, start: number, end: number): number {
    const { pattern } = this.rule;
    let at = start;
    let high = 0;
    let low = 0;
    for (let i = 0; i < pattern.length; i++) {
      const wanted = pattern[i];
      if (wanted !== STAR) {
        if (at === end || bytes[at++] !== wanted) return 0;
        continue;
      }
      for (; at < end && bytes[at] !== SLASH; at++) {
        if (at - start >= PREFIX_BYTES_MAX) continue;
        const placed = ((at - start + 1) << 8) | bytes[at];
        high = Math.imul(high ^ (high >>> 15) ^ placed, 0x9e3779b1);
        low = Math.imul((low ^ (low >>> 13)) + placed, 0x85ebca6b);
      }
      this.high = high;
      this.low = low;
    }
    return Math.min(at - start, PREFIX_BYTES_MAX);
  }

  /** Returns the counter of the prefix that `match` has just found. A new one is kept only once `add` raises it. */
  counterOf(bytes: Uint8Array, start: number, length: number): PrefixCounter {
    const { high, low } = this;
    for (let counter = this.buckets[bucketOf(high)]; counter !== undefined; counter = counter.next)
      if (counter.high === high && counter.low === low) return counter;
    // While `others` is in use, this prefix may have records in it, which compaction must subtract from there.
    if (this.others.bytes > 0 || this.counters.size >= PREFIXES_MAX) return this.others;
    return new PrefixCounter(latin1Text(bytes.subarray(start, start + length)), this, high, low);
  }

  /** Recreates a saved counter. A truncated prefix does not match, but still yields its fingerprint. */
  restore(prefix: string, bytes: number): void {
    const key = latin1Bytes(prefix);
    this.match(key, 0, key.length);
    this.add(this.counterOf(key, 0, key.length), bytes);
  }

  add(counter: PrefixCounter, bytes: number, inFlight = 0): void {
    const wasEmpty = counter.bytes + counter.inFlight === 0;
    counter.bytes += bytes;
    counter.inFlight += inFlight;
    if (counter === this.others) return;
    if (wasEmpty) this.link(counter);
    else if (counter.bytes + counter.inFlight === 0) this.unlink(counter);
  }

  private link(counter: PrefixCounter): void {
    this.counters.add(counter);
    counter.next = this.buckets[bucketOf(counter.high)];
    this.buckets[bucketOf(counter.high)] = counter;
  }

  private unlink(counter: PrefixCounter): void {
    this.counters.delete(counter);
    let before = this.buckets[bucketOf(counter.high)];
    while (before !== undefined && before.next !== counter) before = before.next;
    if (before === undefined) this.buckets[bucketOf(counter.high)] = counter.next;
    else before.next = counter.next;
  }
}

function bucketOf(high: number): number {
  return high >>> (32 - BUCKET_BITS);
}
