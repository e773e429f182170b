// Tests conflicts among many puts and deletes. testdata/txn-checks.txt has the rules.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { DeleteRangeRequest, ErrDuplicateKey, PutRequest, type RequestOp, TxnRequest } from "#proto";
import { txnOf } from "./testing/stores.js";
import { checkOverlaps } from "./txn-overlap.js";

const txn = (success: RequestOp[]) => Object.assign(new TxnRequest(), { success });
const put = (key: number) => Object.assign(new PutRequest(), { key: utf8(String(key)) });
/** One nested delete for each of the first even numbers. */
const deletes = (count: number) =>
  Array.from({ length: count }, (_, i) =>
    txn([Object.assign(new DeleteRangeRequest(), { key: utf8(String(2 * i)) })]),
  );

test("a put conflicts with each of many nested deletes, and with no key between them", () => {
  for (let key = 0; key < 200; key++)
    expect(checkOverlaps(txn([txn(deletes(100)), put(key)]))).toBe(
      key % 2 === 0 ? ErrDuplicateKey : undefined,
    );
});

// A quadratic check would exceed the test's timeout.
test("150 000 nested deletes are checked", () => {
  expect(checkOverlaps(txn([...deletes(150_000), put(1)]))).toBeUndefined();
});

test.each([
  ["del g i; del b d; del e; del c f", "bcdegh"],
  ["del b h; del c d", "bcdefg"],
  ["del d f; del b d", "bcde"],
  ["del b c; del b e; del h f; del g g", "bcd"],
])("puts conflict with exactly the keys of `%s`, however these are nested", (deletes, keys) => {
  const nested = deletes.split("; ").map(txnOf);
  for (const ops of [txnOf(deletes).success, nested, nested.toReversed()]) {
    const conflicts = (toOp: (put: TxnRequest) => RequestOp): string =>
      [..."abcdefghij"].filter((key) => checkOverlaps(txn([...ops, toOp(txnOf(`put ${key}`))]))).join("");
    expect([conflicts((put) => put.success[0]), conflicts((put) => put)]).toEqual([keys, keys]);
  }
});

test("a key that is put twice is found among other puts and reads", () => {
  for (const key of "abcde")
    expect(checkOverlaps(txnOf(`put a; put b; get a; put c; put d; put e; put f; put ${key}`))).toBe(
      ErrDuplicateKey,
    );
});

test.each([
  ["put a; put a", ErrDuplicateKey],
  ["else put a; put a", ErrDuplicateKey],
  ["del b *; put c ignore_value", ErrDuplicateKey],
  ["else del b *; put c ignore_lease", ErrDuplicateKey],
  ["del b *; del x *; put c ignore_value", ErrDuplicateKey],
  ["del b *; else put c ignore_value", undefined],
  ["del b c; get b *; put c ignore_value", undefined],
])("a nested `%s` is checked like a transaction at the top", (text, error) => {
  expect([checkOverlaps(txnOf(text)), checkOverlaps(txn([txnOf(text)]))]).toEqual([error, error]);
});
