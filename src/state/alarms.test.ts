// Tests that the list of alarms does not depend on a member's history, because it is the result of a log entry.

import { expect, test } from "vitest";
import { MemoryBuckets } from "#testing";
import { Alarms, AlarmType } from "./alarms.js";

test("alarms are listed by member and type, both before and after a restart", () => {
  const backend = new MemoryBuckets();
  const running = new Alarms(backend);
  // The stored keys sort differently: the varint of 256 comes before that of 129.
  const sorted = [
    { memberId: 129n, type: AlarmType.NOSPACE },
    { memberId: 129n, type: AlarmType.CORRUPT },
    { memberId: 256n, type: AlarmType.NOSPACE },
  ];
  for (const { memberId, type } of [...sorted].reverse()) running.activate(memberId, type);
  const restarted = new Alarms(backend);
  restarted.restore();
  expect(running.list(AlarmType.NONE)).toEqual(sorted);
  expect(restarted.list(AlarmType.NONE)).toEqual(sorted);
});
