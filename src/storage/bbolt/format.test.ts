// Tests the helpers of the file format against known values.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { CorruptImageError, fnv64a, hasTrailer, readUint64LE, viewOf, writeUint64LE } from "./format.js";

test("64-bit integers are little-endian", () => {
  const bytes = Buffer.alloc(9);
  writeUint64LE(viewOf(bytes), 1, 0x01_0203_0405_0607);
  expect([bytes.toString("hex"), readUint64LE(viewOf(bytes), 1)]).toEqual([
    "000706050403020100",
    0x01_0203_0405_0607,
  ]);
});

test("the checksum of a meta page is FNV-1a", () => {
  expect(fnv64a(utf8("foobar"))).toBe(0x85944171f73967e8n);
});

test("only a file with 32 bytes after its last sector has a trailer", () => {
  expect([20_480, 20_511, 20_512, 20_513].filter(hasTrailer)).toEqual([20_512]);
});

test("the error for a corrupt image names the file and the position", () => {
  expect(String(new CorruptImageError("/db", 512, "keys out of order"))).toBe(
    "CorruptImageError: database image /db is damaged at byte 512: keys out of order",
  );
});
