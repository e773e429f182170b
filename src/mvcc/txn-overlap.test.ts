import { expect, test } from "vitest";
import { utf8 } from "#base";
import { DeleteRangeRequest, ErrDuplicateKey, PutRequest, type RequestOp, TxnRequest } from "#proto";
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
