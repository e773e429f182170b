// Tests the edges of the Raft log and its parts: reads and writes outside of it, and the limit on the entries
// that are being applied. log.test.ts compares their contents with plain arrays.

import { describe, expect, test } from "vitest";
import { EMPTY_BYTES } from "#base";
import { ConfState, type Entry, entrySize, Snapshot } from "#proto";
import { EntryWindow } from "./entry-window.js";
import { RaftLog } from "./log.js";
import { MemoryLogStorage } from "./memory-storage.js";
import { TERM_COMPACTED } from "./storage.js";
import { entriesOf, panicOf } from "./testkit.js";

const ENTRY_BYTES = entrySize(entriesOf(1, [1])[0]);
const NO_LIMIT = Number.POSITIVE_INFINITY;

const indexes = (entries: readonly Entry[] | undefined) => entries?.map(({ index }) => index);

/** Returns a storage with the entries 3 to 5, of the terms 2, 2 and 3. */
function stored(): MemoryLogStorage {
  const storage = new MemoryLogStorage();
  storage.append(entriesOf(1, [1, 1, 2, 2, 3]));
  storage.compact(2);
  return storage;
}

describe("an entry window", () => {
  /** Returns a window with the entries 3 to 6, which wrap around the end of its buffer. */
  function wrapped(): EntryWindow {
    const window = new EntryWindow(3, 4);
    window.append(entriesOf(3, [1, 1, 1, 1]));
    return window;
  }

  test("returns its entries in order after they have wrapped around, and after it has grown", () => {
    const window = wrapped();
    window.append([]);
    expect([indexes(window.slice(3, 7)), window.slice(4, 4)]).toEqual([[3, 4, 5, 6], []]);
    window.append(entriesOf(7, [1]));
    window.dropBefore(2);
    expect([window.firstIndex, indexes(window.slice(3, 8))]).toEqual([3, [3, 4, 5, 6, 7]]);
  });

  test("keeps its first entry when the end of a full buffer is truncated", () => {
    const window = wrapped();
    window.truncateFrom(6);
    expect(indexes(window.slice(3, 6))).toEqual([3, 4, 5]);
  });

  test.each<[string, (window: EntryWindow) => unknown, number, number]>([
    ["an entry before it", (window) => window.at(2), 2, 3],
    ["a range that begins before it", (window) => window.slice(2, 4), 2, 4],
    ["a range that ends after it", (window) => window.slice(4, 8), 4, 8],
    ["a reversed range", (window) => window.slice(5, 4), 5, 4],
    ["dropping more than it has", (window) => window.dropBefore(8), 8, 8],
  ])("stops the member when it is asked for %s", (_, ask, lo, hi) => {
    expect(panicOf(() => ask(wrapped()))).toEqual([
      "log index outside the window",
      { lo, hi, firstIndex: 3, endIndex: 7 },
    ]);
  });

  test("names the index that it expected when entries leave a gap", () => {
    expect(panicOf(() => wrapped().append(entriesOf(8, [1])))).toEqual([
      "log entries are not contiguous",
      { next: 7, got: 8 },
    ]);
  });
});

describe("memory storage", () => {
  const snapshotAt = (storage: MemoryLogStorage, index: number) =>
    storage.createSnapshot(index, new ConfState(), EMPTY_BYTES);

  test.each<[string, (storage: MemoryLogStorage) => unknown, object]>([
    ["read past the end of the log", (storage) => storage.entries(3, 7, 0), { hi: 7, lastIndex: 5 }],
    ["gap in the log", (storage) => storage.append(entriesOf(7, [3])), { lastIndex: 5, appendAt: 7 }],
    ["snapshot past the end of the log", (storage) => snapshotAt(storage, 6), { index: 6, lastIndex: 5 }],
    ["snapshot of a compacted index", (storage) => snapshotAt(storage, 1), { index: 1, firstIndex: 3 }],
    ["compaction past the end of the log", (storage) => storage.compact(6), { index: 6, lastIndex: 5 }],
  ])("stops the member with '%s'", (message, misuse, fields) => {
    expect(panicOf(() => misuse(stored()))).toEqual([message, fields]);
  });

  test("reports whether a compaction has discarded anything", () => {
    const storage = stored();
    expect([storage.compact(2), storage.length, storage.compact(3), storage.length]).toEqual([
      false,
      3,
      true,
      2,
    ]);
  });

  test("ignores an append that ends with the last compacted entry, and a snapshot that it has", () => {
    const storage = stored();
    storage.append(entriesOf(1, [1, 1]));
    snapshotAt(storage, 4);
    expect([storage.applySnapshot(new Snapshot(4, 2)), storage.lastIndex()]).toEqual([false, 5]);
  });
});

describe("the log", () => {
  /** Returns a log with the stored entries 3 to 5, and the unstable ones 6 to 8 of term 3. */
  function logOf(applyingBytesMax = NO_LIMIT): RaftLog {
    const log = new RaftLog(stored(), applyingBytesMax);
    log.append(entriesOf(6, [3, 3, 3]));
    return log;
  }

  test.each<[string, (log: RaftLog) => unknown, object]>([
    ["read past the end of the log", (log) => log.slice(6, 10, 0), { lo: 6, hi: 10, lastIndex: 8 }],
    ["read past the end of the log", (log) => log.slice(5, 4, 0), { lo: 5, hi: 4, lastIndex: 8 }],
    [
      "a committed entry would be replaced",
      (log) => log.append(entriesOf(2, [4])),
      { index: 2, committed: 2 },
    ],
    ["applied index out of range", (log) => log.appliedTo(3, 0), { index: 3, applied: 2, committed: 2 }],
    [
      "tocommit(9) is out of range [lastIndex(8)]. Was the raft log corrupted, truncated, or lost?",
      (log) => log.commitTo(9),
      { index: 9, lastIndex: 8 },
    ],
  ])("stops the member with '%s'", (message, misuse, fields) => {
    expect(panicOf(() => misuse(logOf()))).toEqual([message, fields]);
  });

  test("stops the member if its storage drops entries that are still needed", () => {
    const storage = stored();
    const log = new RaftLog(storage, NO_LIMIT);
    log.commitTo(5);
    storage.applySnapshot(new Snapshot(9, 4));
    expect([panicOf(() => log.takeCommitted(true)), panicOf(() => log.last())]).toEqual([
      ["unapplied entries have been compacted", { first: 3, last: 5 }],
      ["the last entry of the log has no term", { index: 5 }],
    ]);
  });

  test("returns a range of stored entries without unstable ones, and never skips one that does not fit", () => {
    const storage = new MemoryLogStorage();
    storage.append([
      ...entriesOf(1, [1]),
      Object.assign(entriesOf(2, [1])[0], { data: new Uint8Array(100) }),
    ]);
    const log = new RaftLog(storage, NO_LIMIT);
    log.append(entriesOf(3, [1]));
    log.append([]);
    const ranges = [
      log.slice(1, 2, NO_LIMIT),
      log.slice(1, 4, 50),
      log.slice(3, 3, 0),
      log.entriesFrom(9, 0),
    ];
    expect(ranges.map(indexes)).toEqual([[1], [1], [], []]);
  });

  test("keeps the entries that match an append, and writes only those from the first conflict on", () => {
    const log = logOf();
    log.takeUnwritten();
    expect(log.maybeAppend(5, 3, entriesOf(6, [3, 4]), 0)).toBe(7);
    expect([indexes(log.takeUnwritten()), log.term(6), log.last()]).toEqual([[7], 3, { index: 7, term: 4 }]);
  });

  test("ignores the report of a write whose last entry has been replaced", () => {
    const log = logOf();
    log.stableTo(7, 2);
    expect(log.durableIndex).toBe(5);
  });

  test("does not hand out entries for writing that are reported as durable", () => {
    const log = logOf();
    log.stableTo(7, 3);
    expect(indexes(log.takeUnwritten())).toEqual([8]);
  });

  test("ends the search for a conflict at the first compacted entry, whose term is unknown", () => {
    expect(logOf().findConflictByTerm(8, 0)).toEqual({ index: 1, term: 0 });
  });

  test("has no entry before a snapshot that is not installed yet", () => {
    const log = logOf();
    log.restore(new Snapshot(7, 4));
    expect([log.term(7), log.term(4), log.slice(3, 5, NO_LIMIT)]).toEqual([4, TERM_COMPACTED, undefined]);
  });

  describe("hands out committed entries", () => {
    const take = (log: RaftLog) => indexes(log.takeCommitted(true));

    test("up to the limit, and further ones as the application reports its progress", () => {
      const log = logOf(3 * ENTRY_BYTES);
      const taken = [3, 4, 5, 6].map((commit) => {
        log.commitTo(commit);
        return take(log);
      });
      expect(taken).toEqual([[3], [4], [5], []]);
      log.commitTo(8);
      log.appliedTo(2, 0);
      expect(take(log)).toEqual([]);
      log.appliedTo(4, 2 * ENTRY_BYTES);
      expect(take(log)).toEqual([6, 7]);
    });

    test("but not the one that would exceed the limit", () => {
      const log = logOf(2 * ENTRY_BYTES + 1);
      log.commitTo(8);
      expect([take(log), take(log)]).toEqual([[3, 4], []]);
    });

    test("again after a pause, unless they were reported as applied", () => {
      const log = logOf(3 * ENTRY_BYTES);
      log.commitTo(8);
      take(log);
      log.appliedTo(3, ENTRY_BYTES);
      log.setApplyingPaused(true);
      expect(take(log)).toEqual([]);
      log.setApplyingPaused(false);
      expect(take(log)).toEqual([4, 5, 6]);
    });
  });
});
