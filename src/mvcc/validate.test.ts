// Tests the checks of requests that the text form in testdata/txn-checks.txt cannot express.

import { expect, test } from "vitest";
import { ErrInvalidSortOption, ErrTooManyOps } from "#proto";
import { parseRange } from "./testing/requests.js";
import { txnOf } from "./testing/stores.js";
import { checkRange, checkTxn } from "./validate.js";

test.each([{ sortOrder: -1 }, { sortOrder: 3 }, { sortTarget: -1 }, { sortTarget: 5 }])(
  "a range with %j is rejected",
  (fields) => {
    expect(checkRange(Object.assign(parseRange(["a"]), fields))).toBe(ErrInvalidSortOption);
  },
);

test.each(["success", "failure"])(
  "a transaction in the %s branch gets what its parent leaves of the limit",
  (branch) => {
    const outer = Object.assign(txnOf(""), { [branch]: [txnOf("get a; get b")] });
    expect([checkTxn(outer, 2), checkTxn(outer, 3)]).toEqual([ErrTooManyOps, undefined]);
  },
);
