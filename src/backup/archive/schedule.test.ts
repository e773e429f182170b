// Tests how long each member waits before it writes a segment.

import { expect, test } from "vitest";
import { type ArchiverState, isDue } from "./schedule.js";

const STANDBY: ArchiverState = {
  rank: 0,
  isOnlyMember: false,
  wroteLast: false,
  lagMs: undefined,
  idleMs: 0,
  isUntidy: false,
};

test.each<[Partial<ArchiverState>, number, number]>([
  [{ wroteLast: true, rank: 2 }, 4000, 30_000],
  [{ wroteLast: true, isUntidy: true }, 4000, 900_000],
  [{ rank: 0 }, 6000, 32_000],
  [{ rank: 1 }, 6500, 32_500],
  [{ rank: 6 }, 7500, 33_500],
])("a member with %j writes after a lag of %i ms, or after %i idle ms", (state, lagMs, idleMs) => {
  const times = [{ lagMs: lagMs - 1 }, { lagMs }, { idleMs: idleMs - 1 }, { idleMs }];
  expect(times.map((time) => isDue({ ...STANDBY, ...state, ...time }))).toEqual([false, true, false, true]);
});
