// Tests the order, the stability and the memory of a sort that runs in steps.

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

function drain(sort: RangeSort): number[] {
  sort.finish();
  const mains: number[] = [];
  for (let element = sort.next(); element >= 0; element = sort.next()) mains.push(sort.mainOf(element));
  return mains;
}

const noValues = (): Uint8Array => expect.unreachable("a sort by number has read a value");

test.each([0, 4096, 4097])("a sort of %i numbers returns each once, and reads no value", (count) => {
  const sort = new RangeSort(true, noValues);
  for (let main = 0; main < count; main++) sort.addNumber(main, main, 0);
  expect(sort.bytes).toBe(36 * count);
  expect(drain(sort).join()).toBe(Array.from({ length: count }, (_, i) => count - 1 - i).join());
});

test.each([
  [false, 2],
  [true, 1],
])("a sort for one result keeps only the first of the best elements (descending: %s)", (descending, main) => {
  const sort = new RangeSort(descending, noValues);
  for (const [i, sortBy] of [5, 9, 1, 9, 1, 5].entries()) sort.keepFirst(sortBy, i, 0);
  expect(drain(sort)).toEqual([main]);
});

test.each([
  ["differ within their first KiB", 2000, 1023, [1, 0], 1],
  ["are equal and shorter than a KiB", 1023, 1023, [0, 1], 1],
  ["differ only after their first KiB", 2000, 1024, [1, 0], 3],
])(
  "values are compared whole only if their first KiB cannot decide: they %s",
  (_title, length, at, order, again) => {
    let reads = 0;
    const sort = new RangeSort(false, (main) => {
      reads++;
      return new Uint8Array(length).fill(2 - main, at);
    });
    for (const main of [0, 1]) sort.addValue(main, 0);
    expect(sort.bytes).toBe(2 * (36 + length));
    expect([drain(sort), reads - 2]).toEqual([order, again]);
  },
);

test("a run ends with its first MiB of values, whose bytes it then no longer holds", () => {
  const value = new Uint8Array(1 << 19);
  const sort = new RangeSort(false, () => value);
  for (const main of [0, 1]) sort.addValue(main, 0);
  expect(sort.bytes).toBe(2 * 36);
});
