// Compares merged permission ranges with brute force, which looks up every key in every granted range.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { cases } from "#testing";
import { compareBytes } from "./bytes.js";
import { type KeyRange, KeyRanges } from "./key-ranges.js";

const ALPHABET = [0x00, 0x61, 0x62, 0xff];

/**
 * All keys of one to three bytes. Ends of ranges have one or two, so each gap between ranges has a key in
 * here.
 */
const KEYS: readonly Uint8Array[] = [1, 2, 3].flatMap(keysOfLength);

function keysOfLength(length: number): Uint8Array[] {
  if (length === 0) return [new Uint8Array(0)];
  return keysOfLength(length - 1).flatMap((head) => ALPHABET.map((byte) => Uint8Array.of(...head, byte)));
}

function holds({ key, rangeEnd }: KeyRange, candidate: Uint8Array): boolean {
  if (rangeEnd.length === 0) return compareBytes(key, candidate) === 0;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return compareBytes(key, candidate) <= 0 && (isOpen || compareBytes(candidate, rangeEnd) < 0);
}

const bytes = (minLength: number) =>
  fc.array(fc.constantFrom(...ALPHABET), { minLength, maxLength: 2 }).map((list) => Uint8Array.from(list));
const range: fc.Arbitrary<KeyRange> = fc.record({ key: bytes(1), rangeEnd: bytes(0) });

test("a range is covered if each of its keys is granted", async () => {
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 8 }), range, (granted, asked) => {
      const wanted = KEYS.filter((key) => holds(asked, key));
      fc.pre(wanted.length > 0);
      const expected = wanted.every((key) => granted.some((one) => holds(one, key)));
      expect(new KeyRanges(granted).covers(asked.key, asked.rangeEnd)).toBe(expected);
    }),
    { numRuns: cases(600) },
  );
});

test("an empty range is covered if its start key is granted", async () => {
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 8 }), range, (granted, asked) => {
      fc.pre(asked.rangeEnd.length > 0 && KEYS.every((key) => !holds(asked, key)));
      const expected = granted.some((one) => holds(one, asked.key));
      expect(new KeyRanges(granted).covers(asked.key, asked.rangeEnd)).toBe(expected);
    }),
    { numRuns: cases(600) },
  );
});
