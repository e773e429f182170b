// Tests the encoding of gRPC timeouts and status messages, and the lookup of metadata.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BUDGETS } from "../budgets.js";
import { HeaderField, isFieldName, isFieldValue } from "../http2/header-field.js";
import { decodeStatusMessage, encodeStatusMessage } from "./grpc-status.js";
import { formatTimeout, parseTimeout } from "./grpc-timeout.js";
import { Metadata } from "./metadata.js";

test.each([
  ["5S", 5_000],
  ["100m", 100],
  ["1500u", 1.5],
  ["1H", 3_600_000],
  ["2M", 120_000],
  ["0m", 0],
  ["99999999H", 9_223_372_036_854.775],
])("timeout %s is parsed", (text, ms) => {
  expect(parseTimeout(text)).toBeCloseTo(ms, 6);
});

test.each(["", "m", "5", "5x", "-5m", "5.5S", "123456789m", " 5m", "5 m", "5ms"])(
  "timeout %j is rejected",
  (text) => {
    expect(parseTimeout(text)).toBeUndefined();
  },
);

test("a timeout is written in milliseconds for as long as eight digits suffice", () => {
  expect([99_999_999, 100_000_000].map(formatTimeout)).toEqual(["99999999m", "28H"]);
});

/** Where the number of digits changes. */
const nearPowers = fc
  .tuple(fc.integer({ min: 0, max: 12 }), fc.double({ min: -1, max: 1, noNaN: true }))
  .map(([power, offset]) => Math.max(0.001, 10 ** power + offset));

test("a timeout survives its header, rounded up by at most a millisecond, or by an hour when it is longer than a day", async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.double({ min: 0.001, max: 1e12, noNaN: true }), nearPowers), (ms) => {
      const text = formatTimeout(ms);
      expect(text).toMatch(/^[0-9]{1,8}[mH]$/);
      const back = parseTimeout(text) as number;
      expect(back).toBeGreaterThanOrEqual(ms * (1 - 1e-9));
      expect(back).toBeLessThanOrEqual(ms + (ms <= 99_999_999 ? 1 : 3.6e6));
    }),
  );
});

test("a status message survives its header, whatever is in it", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: "grapheme", maxLength: 500 }), (text) => {
      const coded = encodeStatusMessage(text);
      expect(coded).toMatch(/^[\x20-\x7e]*$/);
      expect(decodeStatusMessage(coded)).toBe(text);
    }),
  );
  expect(encodeStatusMessage("100 % ü\n")).toBe("100 %25 %C3%BC%0A");
  expect(encodeStatusMessage(" a ")).toBe("%20a%20");
  expect(decodeStatusMessage("bad %zz %4")).toBe("bad %zz %4");
});

test("an overlong status message is truncated, but not inside the UTF-8 bytes of a character", () => {
  const coded = encodeStatusMessage("ü".repeat(BUDGETS.statusMessageChars * 2));
  expect(coded.length).toBeLessThanOrEqual(BUDGETS.statusMessageChars * 9);
  expect(decodeStatusMessage(coded)).toMatch(/^ü+$/);
});

test("a surrogate pair that the truncation splits becomes a replacement character", () => {
  expect(encodeStatusMessage(`${"a".repeat(4095)}😀b`)).toBe(`${"a".repeat(4095)}%EF%BF%BD`);
});

test("header names and values are validated", () => {
  for (const name of ["a", ":path", "x-y_z.1", "grpc-status"]) expect(isFieldName(name)).toBe(true);
  for (const name of ["", ":", "A", "x y", "ü", "a:b", "a\0"]) expect(isFieldName(name)).toBe(false);
  for (const value of ["", "a b", "\xff", "tab\there"]) expect(isFieldValue(value)).toBe(true);
  for (const value of ["\0", "a\nb", "\r", "\x7f"]) expect(isFieldValue(value)).toBe(false);
});

test("a metadata lookup returns the first value", () => {
  const metadata = new Metadata([new HeaderField("token", "a"), new HeaderField("token", "b")]);
  expect(metadata.get("token")).toBe("a");
  expect(metadata.get("none")).toBeUndefined();
});
