// Tests the lookup and compaction of the older revisions of one key, and how much memory they take.

import { expect, test } from "vitest";
import { Slabs } from "../slabs.js";
import { KeyHistory, KeyRevision } from "./history.js";

const BLOCK_BYTES_MAX = 256 << 10;
const CELL_BYTES = 16;

test("a long history grows in blocks of at most 256 KiB, and frees all of them", () => {
  const memory = new Slabs();
  const history = new KeyHistory(memory);
  const revision = Object.assign(new KeyRevision(), { created: 1 });
  const count = 100_000;
  let list = 0;
  let largestGrowth = 0;
  for (let main = 1; main <= count; main++) {
    const before = memory.bytesUsed;
    revision.main = revision.version = main;
    list = history.push(list, revision);
    largestGrowth = Math.max(largestGrowth, memory.bytesUsed - before);
  }
  expect(largestGrowth).toBe(BLOCK_BYTES_MAX);
  expect(memory.bytesUsed).toBeLessThan(count * CELL_BYTES + BLOCK_BYTES_MAX);
  history.drop(list);
  expect(memory.bytesUsed).toBe(0);
});

test.each([130, 520, 2100])(
  "keys that grow in step to %i revisions take at most twice their size, and free little",
  (count) => {
    const memory = new Slabs();
    const history = new KeyHistory(memory);
    const lists = new Array<number>(100).fill(0);
    const revision = Object.assign(new KeyRevision(), { created: 1 });
    for (let main = 1; main <= count; main++) {
      revision.main = revision.version = main;
      for (const [i, list] of lists.entries()) lists[i] = history.push(list, revision);
    }
    expect(memory.bytesUsed / lists.length).toBeLessThan(2 * count * CELL_BYTES + 2048);
    expect((memory.bytesReserved - memory.bytesUsed) / lists.length).toBeLessThan(2100);
  },
);

test.each([100, 130, 500, 3000].flatMap((period) => [0, period].map((kept) => ({ period, kept }))))(
  "keys that are compacted every $period revisions, except for $kept, never reserve much more than twice their size",
  ({ period, kept }) => {
    const memory = new Slabs();
    const history = new KeyHistory(memory);
    const lists = new Array<number>(10).fill(0);
    const revision = Object.assign(new KeyRevision(), { created: 1 });
    for (let main = 1; main <= 12 * period; main++) {
      revision.main = revision.version = main;
      for (const [i, list] of lists.entries()) lists[i] = history.push(list, revision);
      if (main % period !== 0) continue;
      for (const [i, list] of lists.entries()) lists[i] = history.dropBefore(list, main - kept);
    }
    expect(memory.bytesReserved / lists.length).toBeLessThan(2.1 * (period + kept) * CELL_BYTES);
  },
);

/** The number of revisions in the largest block that replaces a smaller one. */
const BLOCK_CELLS = 62;

/** The history of a key that changes at each revision from 11 on. It was created at 5, and has version 3. */
class Life {
  readonly memory = new Slabs();
  private readonly history = new KeyHistory(this.memory);
  private readonly revisions: KeyRevision[] = [];
  private list = 0;
  private oldest = 11;

  /** @param changes a `p` for each put, and a `d` for each delete */
  constructor(changes: string) {
    this.add(changes);
  }

  get last(): number {
    return 10 + this.revisions.length;
  }

  add(changes: string): void {
    for (const change of changes) {
      const before = this.revisions.at(-1) ?? { created: 5, version: 3 };
      const [main, tombstone] = [this.last + 1, change === "d"];
      const created = tombstone ? 0 : before.created || main;
      const revision = {
        main,
        sub: main % 3,
        tombstone,
        created,
        version: tombstone ? 0 : before.version + 1,
      };
      this.list = this.history.push(this.list, revision);
      this.revisions.push(revision);
    }
  }

  compact(revision: number): void {
    this.list = this.history.dropBefore(this.list, revision);
    const isDeleted = this.revisions[revision - 11]?.tombstone;
    this.oldest = Math.max(this.oldest, isDeleted ? revision + 1 : revision);
  }

  /** Checks that lookups from this revision on find what was added, unless that has been compacted. */
  check(from: number): void {
    const mains = Array.from({ length: this.last + 1 - from }, (_, i) => from + i);
    const into = new KeyRevision();
    const found = mains.map((main) => (this.history.find(this.list, main, into) ? { ...into } : undefined));
    const expected = mains.map((main) => (main < this.oldest ? undefined : this.revisions[main - 11]));
    expect(JSON.stringify(found)).toBe(JSON.stringify(expected));
  }
}

test.each([10, 12, 14, 15, 16, 19, 21, 23])(
  "compactions from revision %i on, and later changes, preserve each remaining version and create revision",
  (revision) => {
    const life = new Life("pppdppppdpdppp");
    life.check(10);
    for (const next of [revision, revision - 1, revision + 1, revision + 9, revision + 30]) {
      life.compact(next);
      life.check(10);
      life.add("ppdpppppp");
      life.check(10);
    }
  },
);

test("a history that ends with a compacted tombstone takes no memory", () => {
  const life = new Life("ppd");
  life.compact(13);
  expect(life.memory.bytesUsed).toBe(0);
  life.add("p");
  life.check(10);
});

test.each([
  [7, 512],
  [6, 128],
  [3, 128],
  [2, 64],
  [1, 48],
])("a block shrinks once three quarters are compacted: %i of 30 revisions take %i bytes", (kept, bytes) => {
  const life = new Life("p".repeat(30));
  life.compact(life.last + 1 - kept);
  expect(life.memory.bytesUsed).toBe(bytes);
  life.check(10);
});

test.each([
  [14, 512],
  [15, 1024],
])(
  "a full block grows unless most of it is compacted: %i of 30 revisions lead to %i bytes",
  (kept, bytes) => {
    const life = new Life("p".repeat(30));
    life.compact(life.last + 1 - kept);
    life.add("p");
    expect(life.memory.bytesUsed).toBe(bytes);
  },
);

test.each([
  ["inside the older block keeps both", "p", -3, 1024 + 1024],
  ["at a tombstone that ends the older block frees that", "d", 0, 1024],
  ["at the start of the newer block frees the older one", "p", 1, 256],
])("with two blocks, a compaction %s", (_title, lastOfOlder, offset, bytes) => {
  const life = new Life(`${"p".repeat(BLOCK_CELLS - 1)}${lastOfOlder}pppdpppppp`);
  life.compact(10 + BLOCK_CELLS + offset);
  life.check(BLOCK_CELLS);
  expect(life.memory.bytesUsed).toBe(bytes);
});

test.each([61, 62, 63, 124, 125, 1000])(
  "a chain of blocks keeps each revision through compactions every %i",
  (every) => {
    const changes = "ppppppdppp".repeat(every).slice(0, every);
    const life = new Life(changes);
    for (let round = 0; round < 8; round++) {
      life.add(changes);
      life.compact(life.last - every);
      life.check(10);
    }
    expect(life.memory.bytesUsed).toBeLessThan(8 * every * CELL_BYTES);
  },
);
