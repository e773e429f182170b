// Tests the leadership transfer of a leader that stops while the other members stop too.

import { expect, test } from "vitest";
import type { Replica } from "#replica";
import { ManualClock } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import { TransferLeadership } from "./transfer-leadership.js";

test("handing over to a member that has gone ends after one election timeout", async () => {
  const clock = new ManualClock();
  const asked: bigint[] = [];
  const node = {
    confState: () => ({ voters: [1n, 2n] }),
    transferLeader: (to: bigint) => asked.push(to),
  };
  const replica = {
    localId: 1n,
    isLeader: true,
    node,
    links: { activeSince: () => 0 },
    driver: { report: (tell: (to: typeof node) => void) => tell(node) },
  } as unknown as Replica;
  const task = new TransferLeadership(replica, environmentOf(clock, { electionTimeoutMs: 1000 }));
  const over = task.handOver();
  expect(asked).toEqual([2n]);
  clock.advance(1000);
  await over;
  expect(clock.pending).toBe(0);
});
