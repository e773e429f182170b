// Tests how the key of a record is found, and the reuse of the buffer in which records are encoded.

import { expect, test } from "vitest";
import { utf8, utf8Text, WireError } from "#base";
import { KeyRevision } from "./keys/history.js";
import { keyOfRecord, RecordWriter } from "./record.js";

test.each([
  ["with a length of one byte", [0x0a, 2, 0x61, 0x62], "ab"],
  ["with a length of two bytes", [0x0a, 0x80, 1, ...Array(128).fill(0x61)], "a".repeat(128)],
  ["after another field", [0x10, 1, 0x0a, 1, 0x61], "a"],
])("a key %s is found in a record that lies between other bytes", (_title, record, key) => {
  const page = Uint8Array.of(1, 1, 1, 1, 1, ...record, 1, 1);
  expect(utf8Text(keyOfRecord(page, 5, 5 + record.length))).toBe(key);
});

test("a key that is longer than its record is not completed from the bytes that follow", () => {
  expect(() => keyOfRecord(Uint8Array.of(0, 0, 0x0a, 3, 0x61, 0x62, 0x63), 2, 6)).toThrow(
    new WireError("unexpected EOF"),
  );
});

test("a record of the same length as the last one is returned from the new buffer after a very large one", () => {
  const writer = new RecordWriter();
  const value = new Uint8Array(2 << 20);
  const keys = ["a", "b"].map((key) =>
    utf8Text(keyOfRecord(writer.put(utf8(key), new KeyRevision(), value, 0n))),
  );
  expect(keys).toEqual(["a", "b"]);
});
