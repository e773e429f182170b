// Tests how the block of a key compares with other keys, and which revisions need a second block.

import { expect, test, vi } from "vitest";
import { utf8, WireWriter } from "#base";
import { KeyEntries } from "./entry.js";
import { KeyRevision } from "./history.js";

/** Returns entries whose memory is not zeroed, like that of reused blocks. */
function dirtyEntries(): KeyEntries {
  const entries = new KeyEntries();
  entries.memory.slabs[0].u8.fill(0x62);
  return entries;
}

test("a key is copied from a part of a buffer, and equals only the same bytes", () => {
  const entries = dirtyEntries();
  const ref = entries.create(utf8("..abc.."), 2, 5);
  const out = new WireWriter();
  entries.writeKey(ref, out);
  expect([...out.view()]).toEqual([3, 0x61, 0x62, 0x63]);
  const equal = ["abc", "ab", "abcb", "xbc", "abx"].filter((key) =>
    entries.equals(ref, utf8(`.${key}.`), 1, 1 + key.length),
  );
  expect(equal).toEqual(["abc"]);
});

test("a key that fills its block does not overwrite the next block", () => {
  const entries = new KeyEntries();
  const [freed, next] = [entries.create(utf8("12345678")), entries.create(utf8("next"))];
  entries.write(next, { main: 7, sub: 0, tombstone: false, created: 7, version: 1 });
  entries.destroy(freed);
  expect([entries.create(utf8("abcdefgh!"), 0, 8), entries.main(next)]).toEqual([freed, 7]);
});

test("a key of a gigabyte is refused before memory is allocated", () => {
  const entries = new KeyEntries();
  vi.spyOn(entries.memory, "allocate").mockImplementation(() => expect.unreachable());
  expect(() => entries.create(utf8("k"), 0, 2 ** 30)).toThrow("a key of a gigabyte");
});

test("the tags of a key are big-endian, and padded with zeros", () => {
  const entries = dirtyEntries();
  const ref = entries.create(Uint8Array.of(1, 0xf2, 3, 4, 5, 6, 7));
  expect([1, 3, 4, 5, 6, 7].map((from) => entries.fourBytes(ref, from))).toEqual([
    0xf2030405, 0x04050607, 0x05060700, 0x06070000, 0x07000000, 0,
  ]);
  expect([0, 2].map((from) => entries.sixBytes(ref, from))).toEqual([0x01f203040506, 0x030405060700]);
});

test.each([
  ["a", "b", 0],
  ["ab", "abb", 2],
  ["abcdefgh", "abxdefgh", 2],
  ["abcdefghij", "abcdefghiz", 9],
  ["abcdefgh", "abcdefghbbbb", 8],
])("%s sorts before %s, and they share %i bytes", (first, second, shared) => {
  const entries = dirtyEntries();
  const [a, b] = [entries.create(utf8(first)), entries.create(utf8(second))];
  for (let known = 0; known <= shared; known++) {
    expect([entries.sharedBytes(a, b, 100, known), entries.sharedBytes(b, a, known)]).toEqual([
      shared,
      known,
    ]);
    const orders = [entries.compareKeys(a, b, known), entries.compareKeys(b, a, known)];
    orders.push(entries.compare(a, utf8(second), known));
    expect([orders.map(Math.sign), entries.matched]).toEqual([[-1, 1, -1], shared]);
  }
});

test.each([
  ["a first put", {}, 24],
  ["a sub revision", { sub: 5 }, 56],
  ["an earlier create revision", { created: 3 }, 56],
  ["a later version", { version: 2 }, 56],
  ["a tombstone", { tombstone: true, created: 0, version: 0 }, 56],
])("only a first put needs no second block, and both are freed with the key: %s", (_title, fields, bytes) => {
  const entries = dirtyEntries();
  const ref = entries.create(utf8("key"));
  const revision = { main: 9, sub: 0, tombstone: false, created: 9, version: 1, ...fields };
  entries.write(ref, revision);
  entries.setOlder(ref, 0);
  entries.setLeaseSlot(ref, 0);
  const found = new KeyRevision();
  entries.read(ref, found);
  expect([{ ...found }, entries.sub(ref), entries.memory.bytesUsed]).toEqual([revision, revision.sub, bytes]);
  entries.destroy(ref);
  expect(entries.memory.bytesUsed).toBe(0);
});
