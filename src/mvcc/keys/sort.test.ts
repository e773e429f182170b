import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { compareBytes, printable, runSteps, SeededRandom, utf8 } from "#base";
import { KeyEntries } from "./entry.js";
import { sortRefs } from "./sort.js";

function sorted(keys: readonly Uint8Array[]): string[] {
  const entries = new KeyEntries();
  const refs = Uint32Array.from(keys, (key) => entries.create(key));
  runSteps(sortRefs(entries, refs));
  return Array.from(refs, (ref) => printable(entries.keyView(ref)));
}

function check(keys: readonly Uint8Array[]): void {
  expect(sorted(keys)).toEqual(keys.toSorted(compareBytes).map(printable));
}

/** Each text once, as bytes. */
function distinct(texts: Iterable<string>): Uint8Array[] {
  return [...new Set(texts)].map((text) => Uint8Array.from(text, (letter) => letter.charCodeAt(0)));
}

describe("sorting keys", () => {
  test("sorts zero, one and two keys", () => {
    check([]);
    check([utf8("a")]);
    check([utf8("b"), utf8("a")]);
  });

  test("sorts arbitrary keys", async () => {
    const letter = fc.constantFrom("a", "b", "\0", "\xff", "abcdefg", "\0\0\0\0\0\0\0");
    const key = fc.array(letter, { minLength: 1, maxLength: 8 }).map((parts) => parts.join(""));
    await fc.assert(
      fc.property(fc.array(key, { maxLength: 120 }), (texts) => check(distinct(texts))),
      { numRuns: 200 },
    );
  });

  test("puts a key with trailing zero bytes after its prefix", () => {
    const keys: Uint8Array[] = [];
    for (let length = 1; length <= 200; length++) keys.push(new Uint8Array(length));
    check(keys.toReversed());
    check(keys);
  });

  test("sorts keys that differ only after long common prefixes", () => {
    const random = new SeededRandom(5);
    const texts: string[] = [];
    for (let n = 0; n < 5000; n++) {
      const kind = ["pods", "events", "secrets"][random.below(3)];
      texts.push(
        `/registry/${kind}/a-long-namespace-${random.below(4)}/${"x".repeat(150)}${random.below(2000)}`,
      );
    }
    check(distinct(texts));
  });

  test("sorts 20 000 keys from descending, ascending and random order", () => {
    const rising = distinct(Array.from({ length: 20_000 }, (_, n) => `key/${String(n).padStart(20, "0")}`));
    check(rising);
    // Each step of the sort sees ascending keys.
    check([...rising.slice(-16_384), ...rising.slice(0, -16_384)]);
    check(rising.toReversed());
    check(distinct(Array.from({ length: 20_000 }, (_, n) => `k${Math.imul(n, 2_654_435_761)}`)));
  });
});

describe("the steps of a sort", () => {
  /** Sorts keys of two bytes from descending order, and returns how often the sort has paused. */
  function pausesOf(count: number): number {
    const entries = new KeyEntries();
    const rising = Uint32Array.from({ length: count }, (_, n) => entries.create(Uint8Array.of(n >> 8, n)));
    const refs = rising.toReversed();
    const pauses = [...sortRefs(entries, refs)].length;
    expect(refs.every((ref, n) => ref === rising[n])).toBe(true);
    return pauses;
  }

  // These keys are distributed twice, and a distribution passes over its keys four times.
  test.each([
    [2047, 0],
    [2048, 1],
    [5000, 2],
  ])("pass over about 16 Ki keys each: %i keys take %i pauses", (count, pauses) => {
    expect(pausesOf(count)).toBe(pauses);
  });
});
