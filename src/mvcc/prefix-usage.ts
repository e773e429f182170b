// Counts the space that the prefixes of --prefix-quotas use: the length of each stored put, live or old, plus a
// fixed overhead. A put adds to it, and only compaction subtracts. Tombstones are free, since each follows a put.
//
// The counters are not replicated, and no write depends on them. They are built together with the key index, so
// they always describe this member's database.

import { latin1Text, utf8, utf8Text } from "#base";
import { QUOTA_KEY_PREFIX } from "#proto";
import { KEY_OVERHEAD_BYTES } from "./cost.js";
import { type PrefixCounter, type PrefixRule, PrefixTable } from "./prefix-table.js";

type SavedTable = [pattern: string, othersBytes: number, counters: [prefix: string, bytes: number][]];

export class PrefixUsage {
  /** The most specific first. If several patterns match the very same prefix, only the first counts it. */
  private readonly tables: readonly PrefixTable[];
  /** The results of the last `find`: counters, and the lengths of their prefixes. */
  private readonly found: PrefixCounter[] = [];
  private readonly lengths: number[] = [];

  constructor(rules: readonly PrefixRule[]) {
    this.tables = rules.map((rule) => new PrefixTable(rule)).sort((a, b) => a.stars - b.stars);
  }

  /** Counts a stored put of the key `bytes[start, end)`. `sign` is -1 if its record is deleted. */
  count(bytes: Uint8Array, start: number, end: number, recordBytes: number, sign: 1 | -1): void {
    for (let i = this.find(bytes, start, end) - 1; i >= 0; i--) {
      const counter = this.found[i];
      counter.table.add(counter, sign * (recordBytes + KEY_OVERHEAD_BYTES));
    }
  }

  /** Returns the counters that a put of the key `bytes[start, end)` would raise. */
  countersOf(bytes: Uint8Array, start = 0, end = bytes.length): PrefixCounter[] {
    const count = this.find(bytes, start, end);
    return count === 1 ? [this.found[0]] : this.found.slice(0, count);
  }

  /** Returns the counters above zero. */
  all(): PrefixCounter[] {
    return this.tables
      .flatMap(({ counters, others }) => [...counters, others])
      .filter(({ bytes }) => bytes > 0);
  }

  save(): Uint8Array {
    const saved = this.tables.map(
      ({ counters, others, rule }): SavedTable => [
        latin1Text(rule.pattern),
        others.bytes,
        [...counters].filter(({ bytes }) => bytes > 0).map(({ prefix, bytes }) => [prefix, bytes]),
      ],
    );
    return utf8(JSON.stringify(saved));
  }

  /** Takes over the output of `save`. Returns false, and changes nothing, if that is of other patterns. */
  load(content: Uint8Array): boolean {
    const saved: SavedTable[] = JSON.parse(utf8Text(content));
    const { tables } = this;
    if (saved.length !== tables.length) return false;
    if (tables.some(({ rule }, i) => latin1Text(rule.pattern) !== saved[i][0])) return false;
    for (const [i, table] of tables.entries()) {
      const [, othersBytes, counters] = saved[i];
      for (const [prefix, bytes] of counters) table.restore(prefix, bytes);
      table.add(table.others, othersBytes);
    }
    return true;
  }

  /** Fills `found` with the counters of a key, and returns their number. */
  private find(bytes: Uint8Array, start: number, end: number): number {
    if (isQuotaKey(bytes, start, end)) return 0;
    const { found, lengths, tables } = this;
    let count = 0;
    for (let i = 0; i < tables.length; i++) {
      const length = tables[i].match(bytes, start, end);
      if (length === 0 || (count > 0 && lengths.lastIndexOf(length, count - 1) >= 0)) continue;
      lengths[count] = length;
      found[count++] = tables[i].counterOf(bytes, start, length);
    }
    return count;
  }
}

/** The keys that raise limits are never charged, or a full prefix could prevent its own remedy. */
function isQuotaKey(bytes: Uint8Array, start: number, end: number): boolean {
  for (let i = 0; i < QUOTA_KEY_PREFIX.length; i++)
    if (start + i === end || bytes[start + i] !== QUOTA_KEY_PREFIX.charCodeAt(i)) return false;
  return true;
}
