// Tests when a member counts as stuck, quiet or behind, and when its disk counts as hung.

import { expect, test } from "vitest";
import type { Committer } from "./committer.js";
import { ReplicaHealth } from "./health.js";
import { DISK_BACKLOG_BYTES_MAX, REQUEST_TIMEOUT_MS, TICK_MS } from "./limits.js";
import { following, leading } from "./testing/started-replica.js";
import { HeldLog, PlayedReplica } from "./testkit.js";

const TIMEOUT_TICKS = REQUEST_TIMEOUT_MS / TICK_MS;

test("a member is quiet while nothing is committed, and stuck only if writes wait meanwhile", async () => {
  const log = new HeldLog();
  const member = new PlayedReplica([1n], log);
  const health = new ReplicaHealth(member.driver, member.committer as Committer, {
    hasLeader: true,
    isOnlyVoter: true,
  });
  const after = (ticks: number): { isQuiet: boolean; isStuck: boolean } => {
    for (let i = 0; i < ticks; i++) health.tick();
    return { isQuiet: health.isQuiet, isStuck: health.isStuck };
  };
  member.node.campaign();
  await member.propose();
  await member.propose("first");
  expect(member.outcomes).toEqual(["first: written"]);
  expect(after(TIMEOUT_TICKS)).toEqual({ isQuiet: false, isStuck: false });
  expect(after(1)).toEqual({ isQuiet: true, isStuck: false });
  log.isHung = true;
  await member.propose("second");
  expect(after(TIMEOUT_TICKS - 1)).toEqual({ isQuiet: true, isStuck: false });
  expect(after(1)).toEqual({ isQuiet: true, isStuck: true });
  await log.endSave();
  expect(after(1)).toEqual({ isQuiet: false, isStuck: false });
});

test.each([
  ["a leader is stuck", leading, true],
  ["a follower is not stuck", following, false],
])("%s while its own backlog is too large for new proposals", async (_, start, isStuck) => {
  const { backend, replica } = await start();
  backend.uncommittedBytes = DISK_BACKLOG_BYTES_MAX / 2;
  // The first tick sees a new commit index.
  const after = [TIMEOUT_TICKS, 1].map((ticks) => {
    for (let i = 0; i < ticks; i++) replica.health.tick();
    return replica.health.isStuck;
  });
  expect(after).toEqual([false, isStuck]);
});

function healthOf(replica = { hasLeader: true, isOnlyVoter: false }) {
  const member = new PlayedReplica([1n, 2n]);
  return { member, health: new ReplicaHealth(member.driver, member.committer as Committer, replica) };
}

test.each([
  ["the only voter is never behind", true, false, 9, false],
  ["a member without a leader may be behind", false, false, 0, true],
  ["a member may be behind until it has applied what its leader has reported", false, true, 6, true],
  ["a member that has applied that is not behind", false, true, 5, false],
])("%s", (_, isOnlyVoter, hasLeader, catchUpIndex, mayBeBehind) => {
  const { health, member } = healthOf({ hasLeader, isOnlyVoter });
  member.committer.appliedIndex = 5;
  member.driver.catchUpIndex = catchUpIndex;
  expect(health.mayBeBehind).toBe(mayBeBehind);
});

test.each([
  [999, false, true],
  [1000, true, true],
  [4999, true, true],
  [5000, true, false],
])(
  "after a commit has taken %i ms, the database is stalled: %s, and the disk works: %s",
  async (ms, ...expected) => {
    const { health, member } = healthOf();
    member.committer.pendingMs = ms;
    expect([health.isDatabaseStalled, await health.probeDisk()]).toEqual(expected);
  },
);

test("the disk of a member that is overrun does not count as working", async () => {
  const member = await following();
  member.backend.uncommittedBytes = DISK_BACKLOG_BYTES_MAX;
  await member.append(2, 2);
  expect(await member.replica.health.probeDisk()).toBe(false);
});
