// Tests how a leader chooses the target of a transfer from what the other voters report.

import { expect, test } from "vitest";
import { sleep } from "#base";
import type { PeerStatus } from "#peer";
import type { MemberId } from "#proto";
import type { Replica } from "#replica";
import { ManualClock, turns } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import { PlaceLeader } from "./place-leader.js";
import { TransferLeadership } from "./transfer-leadership.js";

type Other = Partial<PeerStatus> | "go" | "silent" | "unreachable" | "undialable" | "probing" | "late";

/** Member 1 leads an idle cluster. The other voters have the IDs from 2 on, and never take over. */
function leaderOf(others: Other[], backlog = {}, stuck?: { ownDisk: string; lagging: bigint[] }) {
  const clock = new ManualClock();
  const environment = environmentOf(clock, { electionTimeoutMs: 1000 });
  const ids = [1n, ...others.map((_, i) => BigInt(i + 2))];
  const offered: MemberId[] = [];
  const node = {
    last: { index: 1 },
    commitIndex: stuck === undefined ? 1 : 0,
    durableIndex: stuck?.ownDisk === "hangs" ? 0 : 1,
    status: () => ({ members: ids.map((id) => ({ id, match: stuck?.lagging.includes(id) ? 0 : 1 })) }),
    confState: () => ({ voters: ids }),
    transferLeader: (to: MemberId) => offered.push(to),
  };
  const replica = {
    localId: 1n,
    isLeader: true,
    node,
    health: { isStuck: stuck !== undefined, probeDisk: async () => stuck?.ownDisk !== "hangs" },
    links: {
      activeSince: (id: MemberId) =>
        ["unreachable", "undialable"].includes(String(others[Number(id) - 2])) ? undefined : 0,
      reaches: (id: MemberId) => others[Number(id) - 2] !== "unreachable",
    },
    driver: { backlog, report: (tell: (to: typeof node) => void) => tell(node) },
  } as unknown as Replica;
  const ask = async (id: MemberId) => {
    const other = others[Number(id) - 2];
    if (other === "silent") return new Promise<never>(() => {});
    if (other === "late") return sleep(clock, 2000).then(() => ({ isDatabaseStalled: true }) as PeerStatus);
    if (other === "undialable") return undefined;
    if (other === "probing") return sleep(clock, 2000).then(() => HUNG as PeerStatus);
    return other === "go" ? "unsupported" : (other as PeerStatus);
  };
  const members = { list: () => ids.map((id) => ({ id })) as never };
  const transfers = new TransferLeadership(replica, environment);
  const corrupt = new Set<MemberId>();
  const task = new PlaceLeader(members, (id) => corrupt.has(id), replica, transfers, ask, environment);
  const run = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 100) {
      task.onTick(clock.now());
      await turns();
      clock.advance(100);
    }
  };
  return { clock, corrupt, node, offered, replica, run, task };
}

test.each<[string, Other[], MemberId[], MemberId[]]>([
  ["the highest priority", [{}, { leaderPriority: 1 }], [3n], [3n]],
  ["a hung WAL", [{ isDiskHung: true, leaderPriority: 1 }, {}], [3n], [3n]],
  ["a full disk", [{ isDiskFull: true }, "go"], [3n], [3n]],
  ["a hung database", [{ isDatabaseStalled: true }, {}], [3n], [3n]],
  ["a broken link", [{ disconnectedFrom: ["4"] }, {}, {}], [3n], [3n]],
  ["a link that only its other end reports", [{ disconnectedFrom: ["3"] }, "go"], [], [2n]],
  ["the same for an earlier release", [{ disconnectedFrom: ["3"] }, {}, "go"], [4n], [4n]],
  ["a member that is down for all", [{ disconnectedFrom: ["9"] }, {}], [2n], [2n]],
  ["only unfit voters", [{ isDiskHung: true }, { isDiskFull: true }], [], [3n]],
  ["only a silent voter", ["silent"], [], [2n]],
])("a handover takes account of %s, and has a deadline", async (_, others, forFullDisk, atShutdown) => {
  for (const reason of ["full disk", "shutdown"] as const) {
    const { clock, offered, run, task } = leaderOf(others);
    await run(200);
    const over = task.handOver(reason);
    await run(2200);
    await over;
    expect(offered).toEqual(reason === "shutdown" ? atShutdown : forFullDisk);
    expect(clock.pending).toBe(0);
  }
});

test("a voter that the CORRUPT alarm names gets leadership neither for its priority nor at shutdown", async () => {
  const { corrupt, offered, run, task } = leaderOf([{ leaderPriority: 1 }, {}]);
  corrupt.add(2n);
  await run(15_000);
  expect(await task.successorAmong([2n, 3n])).toBe(3n);
  await Promise.all([task.handOver("shutdown"), run(2200)]);
  expect(offered).toEqual([3n]);
});

const lacking = (...disconnectedFrom: string[]): Other => ({ disconnectedFrom });

test.each<[string, Other[], MemberId[]]>([
  ["a voter without a problem", [lacking("5"), {}, lacking("5"), lacking("2", "4")], [3n]],
  ["a voter that reaches a quorum", [lacking("5"), lacking("5"), lacking("5"), lacking("2", "3", "4")], [2n]],
  ["a voter with a full disk", [{ isDiskFull: true }, { isDiskFull: true }], [2n]],
  ["no member if no voter reaches a quorum", [lacking("3"), lacking("2")], []],
  ["no member if all disks hang", [{ isDiskHung: true }, { isDiskHung: true }], []],
])("a leader whose disk blocks all writes chooses %s", async (_, others, expected) => {
  const { node, offered, run } = leaderOf(others, { stopsLeader: true, hasStalled: true });
  node.durableIndex = 0;
  await run(3500);
  expect(offered).toEqual(expected);
});

test.each<[string, Other[], MemberId[]]>([
  ["a voter that lacks a link", [lacking("5"), lacking("5"), lacking("5"), lacking("2", "3", "4")], [2n]],
  ["a voter that needs the leader's vote", [lacking("3"), lacking("2")], [2n]],
  ["no member if all disks are full", [{ isDiskFull: true }, { isDiskFull: true }], []],
])("a leader whose full database blocks all writes chooses %s", async (_, others, expected) => {
  const { offered, replica, run } = leaderOf(others, { stopsLeader: true, hasStalled: false });
  Object.assign(replica, { spaceProblem: new Error("ENOSPC") });
  await run(3500);
  expect(offered).toEqual(expected);
});

const HUNG: Other = { isDiskHung: true };

test.each<[string, Other[], MemberId | undefined]>([
  ["a voter that responds", ["silent", {}], 3n],
  ["a voter that replicates", ["silent", "silent"], 2n],
  ["a voter that it cannot dial", ["undialable", "undialable"], 2n],
  ["a voter that reports a slow database late", ["late", "late"], 2n],
  ["no member if they were probing hung disks", ["probing", "probing"], undefined],
  ["no member if the other elector's disk hangs", ["silent", "probing"], undefined],
  ["no member if the other elector lacks the link", ["silent", lacking("2")], undefined],
])("a leader whose disk blocks all writes, and that lacks reports, chooses %s", async (_, others, to) => {
  const { node, offered, run } = leaderOf(others, { stopsLeader: true, hasStalled: true });
  node.durableIndex = 0;
  await run(9000);
  expect(offered[0]).toBe(to);
});

test.each<[string, string, Other[], MemberId[], MemberId[]]>([
  ["hangs", "a voter that reaches one which it cannot", ["unreachable", {}], [], [3n]],
  ["hangs", "a voter that can send a snapshot instead", [{}, {}], [2n], [3n]],
  ["hangs", "no member if the third voter is down", ["unreachable", lacking("2")], [], []],
  ["hangs", "no member if the third disk hangs too", [HUNG, {}], [2n], []],
  ["hangs", "no member if the third voter is silent", ["silent", {}], [2n], []],
  ["works", "a voter that reaches more disks", [HUNG, {}, "unreachable", "unreachable"], [2n], [3n]],
  ["works", "no member while a voter catches up", [{}, {}, "unreachable", "unreachable"], [2n], []],
  ["works", "no member if a quorum hangs", [HUNG, HUNG, HUNG, {}], [2n, 3n, 4n], []],
])(
  "a leader that commits nothing, and whose disk %s, chooses %s",
  async (ownDisk, _, others, lagging, to) => {
    const { offered, run } = leaderOf(others, {}, { ownDisk, lagging });
    await run(4500);
    expect(offered).toEqual(to);
  },
);

test("a leader that commits nothing also chooses a voter that is far away or has a slow disk", async () => {
  const { node, offered, run } = leaderOf(["unreachable", {}], {}, { ownDisk: "hangs", lagging: [] });
  // Clients keep writing, and the voter acknowledges each entry three ticks later.
  node.status = () => ({ members: [1n, 2n, 3n].map((id) => ({ id, match: node.last.index - 3 })) });
  for (let tick = 0; tick < 45; tick++) {
    node.last.index++;
    await run(100);
  }
  expect(offered).toEqual([3n]);
});

test("a voter with a higher priority is offered leadership only once its database works again", async () => {
  const others = [{ leaderPriority: 1, isDatabaseStalled: true }, {}];
  const { offered, run } = leaderOf(others);
  await run(25_000);
  expect(offered).toEqual([]);
  others[0].isDatabaseStalled = false;
  await run(11_000);
  expect(offered).toEqual([2n]);
});

test("a voter that fails to take over is offered leadership more and more rarely", async () => {
  const { offered, run } = leaderOf([{ leaderPriority: 1 }, {}]);
  await run(70_000);
  expect(offered).toHaveLength(3);
  await run(100_000);
  expect(offered).toHaveLength(3);
});

/** Calls for a handover every 10 s, as a member with a full disk does. */
async function stayFull({ run, task }: ReturnType<typeof leaderOf>, times: number): Promise<void> {
  for (let i = 0; i < times; i++) await Promise.all([task.handOver("full disk"), run(10_000)]);
}

test("moves for a full disk become rarer", async () => {
  const leader = leaderOf([{}, {}]);
  await stayFull(leader, 10);
  expect(leader.offered).toHaveLength(6);
  await stayFull(leader, 10);
  expect(leader.offered).toHaveLength(6);
});

test("a leader that is to be removed chooses the best of the voters that stay", async () => {
  const { run, task } = leaderOf([{ leaderPriority: 9 }, { isDiskHung: true }, {}, { leaderPriority: 1 }]);
  await run(200);
  expect(await task.successorAmong([3n, 4n, 5n])).toBe(5n);
  expect(await task.successorAmong([3n])).toBeUndefined();
});
