// Runs the placement and the lessor of every member in a model cluster whose disks and links come and go for
// an hour, from seeds. Raft is reduced to what the placement sees of it.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { Lessor } from "#lease";
import { MemoryBuckets } from "#testing";
import { Placement } from "./placement.js";

const TICK_MS = 100;
const RUN_MS = 3_600_000;
const ELECTION_MS = 1000;
const TTLS = [2, 20, 60, 300];

/** Returns whether a part is down at some time. It fails periodically, or, if it is not flaky, never. */
function outages(random: SeededRandom, isFlaky: boolean): (nowMs: number) => boolean {
  const downMs = 2000 + random.below(6000);
  const periodMs = downMs + 11_000 + random.below(30_000);
  const phaseMs = random.below(periodMs);
  return (nowMs) => isFlaky && (nowMs + phaseMs) % periodMs < downMs;
}

function memberOf(random: SeededRandom, place: number) {
  const options = { ttlMin: 2, revokeRetryMs: 7000, checkpoints: false, storesCheckpoints: () => false };
  const leases = new Lessor(new MemoryBuckets(), options);
  // The first member is preferred, and has a flaky disk or link. The others may have either as well.
  const priority = place === 0 ? 9 : random.below(3);
  const hasFlakyDisk = random.below(2) === 0;
  return {
    id: BigInt(place + 1),
    priority,
    leases,
    placement: new Placement(priority),
    isDiskDown: outages(random, hasFlakyDisk),
    isLinkDown: outages(random, place === 0 ? !hasFlakyDisk : random.below(4) === 0),
    match: 0,
  };
}

/** Returns when the members transferred leadership, and the most that one transfer added to a lease. */
function run(seed: number): { transfersMs: number[]; excessMs: number } {
  const random = new SeededRandom(seed);
  const members = Array.from({ length: seed % 3 === 0 ? 5 : 3 }, (_, place) => memberOf(random, place));
  const result = { transfersMs: [] as number[], excessMs: Number.NEGATIVE_INFINITY };
  let leader = members[0];
  const elect = (next: typeof leader, nowMs: number): void => {
    leader.leases.demote();
    leader = next;
    leader.leases.promote(nowMs, ELECTION_MS);
    for (const { placement } of members) placement.onLeadership(leader.id, nowMs);
  };
  elect(leader, 0);
  for (let index = 1, nowMs = 0; nowMs < RUN_MS; index++, nowMs += TICK_MS) {
    const connected = members.filter(({ isLinkDown }) => !isLinkDown(nowMs));
    for (const member of connected) if (!member.isDiskDown(nowMs)) member.match = index;
    if (!connected.includes(leader)) {
      if (2 * connected.length > members.length) elect(connected[random.below(connected.length)], nowMs);
      continue;
    }
    if (random.below(600) === 0) {
      const ttl = TTLS[random.below(TTLS.length)];
      for (const { leases } of members) leases.grant(BigInt(index), ttl, nowMs);
    }
    for (const id of leader.leases.expired(nowMs)) {
      for (const { leases } of members) leases.revoke(id);
    }
    const move = leader.placement.observe({
      nowMs,
      lastIndex: index,
      commitIndex: members.map(({ match }) => match).sort((a, b) => b - a)[members.length >> 1],
      durableIndex: leader.match,
      isBacklogFull: false,
      isDiskStalled: leader.isDiskDown(nowMs),
      followers: connected.filter((member) => member !== leader),
      quorum: (members.length >> 1) + 1,
    });
    if (move === undefined || move.delay !== undefined) continue;
    const ttls = leader.leases.remainingTtls(nowMs);
    const before = ttls.map(({ id }) => Math.max(nowMs, leader.leases.lookup(id)!.expiryMs));
    elect(members[Number(move.candidates[0]) - 1], nowMs);
    leader.leases.inherit(ttls, index, nowMs + ELECTION_MS);
    result.transfersMs.push(nowMs);
    for (const [i, { id }] of ttls.entries())
      result.excessMs = Math.max(result.excessMs, leader.leases.lookup(id)!.expiryMs - before[i]);
  }
  return result;
}

test("with flapping disks and links, transfers become rare, and each adds at most 2 s to a lease", () => {
  const byQuarter = [0, 0, 0, 0];
  for (let seed = 1; seed <= 12; seed++) {
    const { transfersMs, excessMs } = run(seed);
    expect(excessMs, `seed ${seed}`).toBeLessThanOrEqual(2000);
    // By then, each of the five members or fewer is offered leadership twice at most.
    expect(transfersMs.filter((ms) => ms >= RUN_MS / 2).length, `seed ${seed}`).toBeLessThanOrEqual(10);
    for (const ms of transfersMs) byQuarter[Math.floor((4 * ms) / RUN_MS)]++;
  }
  expect(byQuarter[0]).toBeGreaterThan(2 * byQuarter[1]);
  expect(byQuarter[1]).toBeGreaterThan(byQuarter[3]);
});
