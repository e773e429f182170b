import * as fc from "fast-check";
import { expect, test } from "vitest";
import { utf8 } from "#base";
import type { KeyValue } from "#proto";
import { keyOf, nameOf } from "./key-name.js";

const EMPTY = new Uint8Array(0);
const nameOfBytes = (...key: number[]): string => nameOf({ key: Uint8Array.from(key) } as KeyValue, 0);

test("a name maps back to its key, whatever the key's bytes are", async () => {
  const byte = fc.oneof(fc.nat(255), fc.constantFrom(0xed, 0xf0, 0x9f, 0x92, 0x80, 0xb2, 0xef, 0xbf, 0xbd));
  const key = fc.array(byte, { maxLength: 12 });
  await fc.assert(
    fc.property(key, (bytes) => {
      expect([...keyOf(EMPTY, nameOfBytes(...bytes))]).toEqual(bytes);
    }),
  );
});

test("the name of a UTF-8 key is its decoded string", () => {
  for (const text of ["", "a", "zoé 💀\ufffd"]) {
    expect(nameOfBytes(...utf8(text))).toBe(text);
    expect([...keyOf(utf8("p/"), text)]).toEqual([...utf8(`p/${text}`)]);
  }
  expect(nameOfBytes(0x61, 0xff)).toBe("a\udcff");
});
