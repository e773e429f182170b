import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { RangeSort } from "./range-sort.js";

test.each([
  [false, 0],
  [true, 0],
  [false, 20_000],
  [true, 1024],
])(
  "a sort by value holds little of its values, and is stable (descending: %s, first difference at %i)",
  (descending, at) => {
    const random = new SeededRandom(1);
    const firstBytes = Array.from({ length: 1000 }, () => random.below(250));
    const buffer = new Uint8Array(30_000);
    const sort = new RangeSort(descending, (main) => buffer.fill(firstBytes[main], at, at + 1));
    const heldBytes = (): number =>
      (sort as unknown as { values: Uint8Array[] }).values.reduce((sum, { length }) => sum + length, 0);
    for (const main of firstBytes.keys()) sort.addValue(main, 0);
    expect(heldBytes()).toBeLessThan(3 * buffer.length);
    sort.finish();
    const sorted: number[] = [];
    for (let element = sort.next(); element >= 0; element = sort.next()) sorted.push(sort.mainOf(element));
    const order = (a: number, b: number): number => (firstBytes[a] - firstBytes[b]) * (descending ? -1 : 1);
    expect(sorted).toEqual([...firstBytes.keys()].sort(order));
    expect(heldBytes()).toBe(0);
  },
);
