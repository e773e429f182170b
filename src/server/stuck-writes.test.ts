// Tests when a follower asks the leader about stuck writes, and what it makes of the response.

import { expect, test } from "vitest";
import type { PeerStatus } from "#peer";
import type { ReplicaHealth } from "#replica";
import { ManualClock, turns } from "#testing";
import { StuckWrites } from "./stuck-writes.js";

type Report = Partial<PeerStatus> | "unsupported" | "silent";

const FOLLOWER = { hasLeader: true, isLeader: false, isQuiet: true, isStuck: false, leader: 2n };

test.each<[string, Partial<typeof FOLLOWER>, Report, boolean, number]>([
  ["a follower of a stuck leader", {}, { isStuck: true }, true, 1],
  ["a follower of an idle leader", {}, { isStuck: false }, false, 1],
  ["a follower of the Go etcd", {}, "unsupported", false, 1],
  ["a follower of a silent leader", {}, "silent", false, 1],
  ["a follower that sees commits", { isQuiet: false }, "silent", false, 0],
  ["a follower with uncommitted entries", { isStuck: true }, "silent", true, 0],
  ["an idle leader", { isLeader: true }, "silent", false, 0],
])("concurrent health checks of %s", async (_, state, report, isStuck, requests) => {
  const clock = new ManualClock();
  let asked = 0;
  const ask = async () => {
    asked++;
    return report === "silent" ? new Promise<never>(() => {}) : (report as PeerStatus | "unsupported");
  };
  const member = { ...FOLLOWER, ...state };
  const health = { isQuiet: member.isQuiet, isStuck: member.isStuck } as ReplicaHealth;
  const stuckWrites = new StuckWrites({ ...member, health }, ask, clock);
  for (const round of [1, 2]) {
    const results = Promise.all([stuckWrites.exist(), stuckWrites.exist()]);
    await turns();
    clock.advance(500);
    expect(await results).toEqual([isStuck, isStuck]);
    expect(asked).toBe(round * requests);
  }
});
