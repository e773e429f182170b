// Compares the interval tree with a list of ranges, after each change.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { IntervalTree } from "./interval-tree.js";
import { type WatchedRange, WatcherGroup } from "./watcher.js";

const KEYS = [0, 1, 2, 3, 4, 5, 6, 7];

test.each([1, 2])("ranges are found by key and by kind while they come, change and go, seed %i", (seed) => {
  const random = new SeededRandom(seed);
  const tree = new IntervalTree(random);
  const ranges = new Map<WatchedRange, [begin: number, end: number]>();
  const gone = new Set<WatchedRange>();
  for (let n = 0; n < 150; n++) {
    const begin = random.below(7);
    const end = begin + 1 + random.below(3);
    const bounds = [Uint8Array.of(begin), Uint8Array.of(end)] as const;
    const range = tree.ensure(...bounds);
    const [known] = [...ranges].find(([, other]) => other[0] === begin && other[1] === end) ?? [range];
    expect(range === known && !gone.has(range)).toBe(true);
    ranges.set(range, [begin, end]);
    // Lagging watchers are rare, so that whole subtrees have none.
    const kind = range.lagging !== undefined || random.below(5) === 0 ? "lagging" : "synced";
    range[kind] = range[kind] === undefined ? new WatcherGroup(range) : undefined;
    if (range.synced !== undefined || range.lagging !== undefined) range.onChange();
    else {
      tree.remove(...bounds);
      ranges.delete(range);
      gone.add(range);
    }
    for (const kind of ["synced", "lagging"] as const) {
      const expected = KEYS.map((key) =>
        [...ranges]
          .flatMap(([each, [from, to]]) => (each[kind] && from <= key && key < to ? `${from},${to}` : []))
          .sort(),
      );
      const found = KEYS.map((key) => {
        const groups: WatcherGroup[] = [];
        tree.collect(Uint8Array.of(key), kind === "synced", groups);
        return groups.map((group) => ranges.get(group.range));
      });
      expect(found.join(" ")).toBe(expected.join(" "));
    }
  }
});
