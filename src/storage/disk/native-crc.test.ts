import { crc32 as zlibCrc32 } from "node:zlib";
import { afterEach, expect, test } from "vitest";
import { crc32c, SeededRandom, sumLongInputBy } from "#base";
import { crc32, useNativeCrc32c } from "./native-crc.js";

afterEach(() => {
  sumLongInputBy(undefined);
});

test("matches the table-based checksums for any length, offset and kind of memory", () => {
  const random = new SeededRandom(1);
  for (const memory of [new ArrayBuffer(20_000), new SharedArrayBuffer(20_000)]) {
    const bytes = new Uint8Array(memory).map(() => random.below(256));
    const places = Array.from({ length: 100 }, () => [random.below(5000), 5000 + random.below(15_000)]);
    const sums = (): number[] => places.map(([start, end], i) => crc32c(i * 0x2000000, bytes, start, end));
    const expected = sums();
    let calls = 0;
    sumLongInputBy(() => {
      calls++;
      return undefined;
    });
    expect(sums()).toEqual(expected);
    expect(calls).toBeGreaterThan(50);
    useNativeCrc32c();
    expect(sums()).toEqual(expected);
  }
});

test("matches the CRC-32 of zlib, before and after the native package is loaded", () => {
  const random = new SeededRandom(2);
  const bytes = new Uint8Array(new SharedArrayBuffer(1 << 20)).map(() => random.below(256));
  for (let i = 0; i < 200; i++) {
    const part = bytes.subarray(random.below(5000), 5000 + random.below(1_000_000));
    expect(crc32(part)).toBe(zlibCrc32(part));
  }
});
