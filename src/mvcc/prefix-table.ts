// The counters of the prefixes that one pattern of --prefix-quotas matches. It is a hash table over the bytes of
// keys, so that counting a record allocates nothing (`npm run bench -- --only quotas`).
//
// Prefixes are Latin-1 strings here, with one character for each byte.

import { latin1Text } from "#base";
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
    readonly bucket: number,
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
  /** The length of the part that all prefixes have in common. */
  private readonly fixedBytes: number;

  constructor(readonly rule: PrefixRule) {
    const { pattern } = rule;
    this.stars = pattern.filter((byte) => byte === STAR).length;
    this.fixedBytes = this.stars > 0 ? pattern.indexOf(STAR) : pattern.length;
    this.others = new PrefixCounter(`${latin1Text(pattern)}(others)`, this, -1);
  }

  /** Returns the length of the prefix of the key `bytes[start, end)` that matches the pattern, or 0. */
  match(bytes: Uint8Array, start: number, end: number): number {
    const { pattern } = this.rule;
    let at = start;
    for (let i = 0; i < pattern.length; i++) {
      const wanted = pattern[i];
      if (wanted === STAR) while (at < end && bytes[at] !== SLASH) at++;
      else if (at === end || bytes[at++] !== wanted) return 0;
    }
    return Math.min(at - start, PREFIX_BYTES_MAX);
  }

  /** Returns the counter of a prefix that `match` has found. A new one is kept only once `add` raises it. */
  counterOf(bytes: Uint8Array, start: number, length: number): PrefixCounter {
    let hash = 0;
    for (let i = this.fixedBytes; i < length; i++) hash = Math.imul(hash ^ bytes[start + i], 0x9e3779b1);
    const bucket = hash >>> (32 - BUCKET_BITS);
    for (let counter = this.buckets[bucket]; counter !== undefined; counter = counter.next) {
      const { prefix } = counter;
      if (prefix.length !== length) continue;
      let i = this.fixedBytes;
      while (i < length && prefix.charCodeAt(i) === bytes[start + i]) i++;
      if (i === length) return counter;
    }
    // While `others` is in use, this prefix may have records in it, which compaction must subtract from there.
    if (this.others.bytes > 0 || this.counters.size >= PREFIXES_MAX) return this.others;
    return new PrefixCounter(latin1Text(bytes.subarray(start, start + length)), this, bucket);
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
    counter.next = this.buckets[counter.bucket];
    this.buckets[counter.bucket] = counter;
  }

  private unlink(counter: PrefixCounter): void {
    this.counters.delete(counter);
    let before = this.buckets[counter.bucket];
    while (before !== undefined && before.next !== counter) before = before.next;
    if (before === undefined) this.buckets[counter.bucket] = counter.next;
    else before.next = counter.next;
  }
}
