// Tests how batches of writes are sealed, numbered, withheld and read.

import { expect, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { exchangeMain, exchangeSub, revisionKey } from "./exchange.js";
import { PendingWrites } from "./pending-writes.js";
import type { WriteBatch } from "./write-batch.js";

/** Each record takes 20 bytes. */
function append(batch: WriteBatch, ...mains: number[]): void {
  for (const main of mains) batch.appendRevision(main, 0, false, utf8(`v${main}.`));
}

function recordsOf(pending: PendingWrites): string[] {
  const records: string[] = [];
  pending.walkAppended(revisionKey(0), (bytes, key, value, end) => {
    const name = `${exchangeMain(bytes, key)}.${exchangeSub(bytes, key)}${value - key > 17 ? "t" : ""}`;
    records.push(`${name}=${utf8Text(bytes.subarray(value, end))}`);
  });
  return records;
}

const figuresOf = (batch: WriteBatch): number[] => [batch.count, batch.bytes, batch.mainAt()];

test("a commit takes the batches up to its own that no other commit has taken", () => {
  const pending = new PendingWrites();
  const sealWith = (...mains: number[]): number => {
    append(pending.active, ...mains);
    return pending.seal();
  };
  const mainsUpTo = (total: number) => pending.sealed(total).map((batch) => batch.mainAt());
  expect([sealWith(), sealWith(1), sealWith(2), sealWith(), sealWith(3)]).toEqual([0, 1, 2, 2, 3]);
  pending.dropSealed(1);
  expect([[1, 2, 3].map(mainsUpTo), pending.sealedBytes, pending.isEmpty]).toEqual([
    [[], [2], [2, 3]],
    40,
    false,
  ]);
  pending.dropAll();
  expect([pending.isEmpty, pending.sealedBytes, sealWith(4), mainsUpTo(3), mainsUpTo(4)]).toEqual([
    true,
    0,
    4,
    [],
    [4],
  ]);
});

test("a revision is read from whichever batch has it, unless it is deleted", () => {
  const pending = new PendingWrites();
  append(pending.active, 2, 3, 5);
  pending.seal();
  append(pending.active, 7, 8);
  pending.active.deleteRevision(3, 0);
  const values = [1, 2, 3, 4, 5, 7, 8, 9].map((main) => pending.readRevision(revisionKey(main)));
  expect(values.map((value) => value && utf8Text(value))).toEqual([
    undefined,
    "v2.",
    null,
    undefined,
    "v5.",
    "v7.",
    "v8.",
    undefined,
  ]);
});

test.each([false, true])(
  "withheld records are read, but join a batch only on release (sealed: %s)",
  (isSealed) => {
    const pending = new PendingWrites();
    append(pending.active, 1, 2, 3);
    pending.active.appendRevision(3, 1, true, utf8("t"));
    pending.withholdAfter(2);
    pending.withholdAfter(0);
    append(pending.withheld!, 4);
    const records = ["1.0=v1.", "2.0=v2.", "3.0=v3.", "3.1t=t", "4.0=v4."];
    expect([figuresOf(pending.active), recordsOf(pending)]).toEqual([[2, 40, 2], records]);
    if (isSealed) expect(pending.sealed(pending.seal()).map(figuresOf)).toEqual([[2, 40, 2]]);
    pending.releaseWithheld();
    pending.releaseWithheld();
    expect([figuresOf(pending.active), recordsOf(pending)]).toEqual([
      isSealed ? [3, 59, 4] : [5, 99, 4],
      records,
    ]);
  },
);

test("a put and a deletion in a small bucket count with their keys and values, and need a key", () => {
  const { active } = new PendingWrites();
  active.set("meta", utf8("key"), utf8("value"));
  active.set("meta", utf8("gone"), null);
  expect(figuresOf(active)).toEqual([2, 12, 0]);
  expect(() => active.set("meta", utf8(""), null)).toThrow("empty key in a bucket");
});
