// Tests the bound on what the store remembers of large records.

import { expect, test } from "vitest";
import { LARGE_RECORDS_MAX } from "./limits.js";
import { StoreState } from "./state.js";
import { TestBackend } from "./testing/memory-backend.js";

test("the table of large records starts over when it is full", () => {
  const state = new StoreState(new TestBackend());
  for (let main = 1; main <= LARGE_RECORDS_MAX; main++) state.noteLargeRecord(main, 50_000);
  expect(state.largeRecords.size).toBe(LARGE_RECORDS_MAX);
  state.noteLargeRecord(9000, 60_000);
  expect([...state.largeRecords]).toEqual([[9000, 60_000]]);
});
