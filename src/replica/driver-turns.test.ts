// Tests when the driver takes a turn, what it holds back or drops between turns, and how it stops.
// driver.test.ts tests what it does beside a slow disk.

import { describe, expect, test, vi } from "vitest";
import { Entry, EntryType, MessageType, RaftMessage } from "#proto";
import { turns } from "#testing";
import {
  APPLY_TURN_MS,
  DISK_BACKLOG_BYTES_MAX,
  HELD_MESSAGES_MAX,
  PROPOSAL_BATCH_BYTES_MAX,
  QUEUED_ENTRY_BYTES,
  RESPONSES_TOGETHER,
} from "./limits.js";
import { following, leading, type StartedReplica } from "./testing/started-replica.js";
import { HeldLog, PlayedReplica, requestOf, turn } from "./testkit.js";

const { App, AppResp, Heartbeat, HeartbeatResp, Prop, ReadIndex, ReadIndexResp, TimeoutNow } = MessageType;

function proposal(data = requestOf("x")): RaftMessage {
  return Object.assign(new RaftMessage(Prop, 1n, 3n), { entries: [new Entry(0, 0, EntryType.Normal, data)] });
}

/** Whether the member has nothing to do, so that it takes no further turn. */
async function isIdle(member: StartedReplica): Promise<boolean> {
  const before = member.turns;
  await turn();
  return member.turns === before;
}

describe("a stopped driver", () => {
  test("takes no message, tick or report, and leaves out the turn that was scheduled", async () => {
    const member = await following();
    const { driver, statistics } = member.replica;
    const tell = vi.fn();
    driver.schedule();
    driver.stop();
    expect(await isIdle(member)).toBe(true);
    await member.append(2, 9);
    driver.tick(1000);
    driver.report(tell);
    driver.onFailed(new Error("too late"));
    expect([driver.catchUpIndex, statistics.delays.during(0), tell.mock.calls, member.errors]).toEqual([
      0,
      "",
      [],
      [],
    ]);
  });

  test("is the result of an error in Raft, which is reported", async () => {
    const member = await following();
    await member.receive(2n, Heartbeat, { commit: 9 });
    await member.append(2, 2);
    expect([member.errors.map(String), member.sentOf(AppResp)]).toEqual([
      [expect.stringContaining("its disk was lost")],
      [],
    ]);
  });

  test("is the result of a committed configuration change that cannot be decoded, which is reported", async () => {
    const member = await following();
    await member.append(2, 2, new Entry(0, 0, EntryType.ConfChange, Uint8Array.of(0xff)));
    expect([member.errors.map(String), member.sentOf(AppResp)]).toEqual([["WireError: unexpected EOF"], []]);
  });
});

test.each([
  ["a leader's tick that is less than an interval late is not counted", leading, [99], 0, ""],
  ["a leader's late ticks are counted, and noted as a delay", leading, [100, 350], 2, "busy process 250ms"],
  ["a follower's late tick is only noted as a delay", following, [350], 0, "busy process 250ms"],
])("%s", async (_, start, lateMs, lateTicks, delays) => {
  const { driver, statistics } = (await start()).replica;
  for (const ms of lateMs) driver.tick(ms);
  expect([driver.lateTicks, statistics.delays.during(0)]).toEqual([lateTicks, delays]);
});

describe("a warning is logged", () => {
  const warnings = ({ logged }: StartedReplica) =>
    logged.filter(([level]) => level === "warn").map(([, text]) => text);

  test("for a malformed message, even from the leader", async () => {
    const member = await following();
    await member.receive(2n, ReadIndexResp);
    expect(warnings(member)).toEqual(["failed to process Raft message"]);
  });

  test.each([
    ["for a leadership transfer that the disk is too slow for", false],
    ["only if the member has not stopped meanwhile", true],
  ])("%s", async (_, stops) => {
    const member = await following();
    member.wal.isHung = true;
    await member.receive(2n, TimeoutNow);
    if (stops) member.replica.stop();
    await member.pass(1000);
    expect(warnings(member)).toEqual(
      stops ? [] : ["declined a leadership transfer; the disk is slow or hung"],
    );
  });
});

test("a follower with a full backlog still responds to heartbeats", async () => {
  const member = await following();
  member.backend.uncommittedBytes = DISK_BACKLOG_BYTES_MAX;
  await member.receive(2n, Heartbeat);
  expect(member.sentOf(HeartbeatResp)).toHaveLength(2);
});

describe("a leader that waits for its database", () => {
  async function waiting(): Promise<StartedReplica> {
    const member = await leading();
    await member.propose("first");
    member.backend.pendingWrites = 1_000_000;
    member.backend.delay = new Promise(() => {});
    return member;
  }

  test("takes no turns for the proposals that it holds, and still counts acknowledgements", async () => {
    const member = await waiting();
    member.replica.driver.receive(proposal());
    await member.propose("held");
    expect(await isIdle(member)).toBe(true);
    await member.receive(2n, AppResp, { index: 3 });
    expect(member.outcomes).toEqual(["first: written"]);
  });

  test("keeps forwarded proposals while there is no leader, and then passes them to the next one", async () => {
    const member = await waiting();
    member.replica.driver.receive(proposal());
    await member.receive(2n, AppResp, { term: 3 });
    expect(await isIdle(member)).toBe(true);
    await member.receive(2n, Heartbeat, { term: 3 });
    expect([member.sentOf(Prop).map(({ to }) => to), await isIdle(member)]).toEqual([[2n], true]);
  });

  test("appends what it has held in consecutive turns, if that exceeds one WAL write", async () => {
    const member = await waiting();
    const { driver, node } = member.replica;
    const data = new Uint8Array(PROPOSAL_BATCH_BYTES_MAX);
    for (let i = 0; i < 2; i++) driver.receive(proposal(data));
    member.backend.pendingWrites = 0;
    member.wal.isHung = true;
    driver.schedule();
    await turn();
    expect([node.last.index, member.wal.saved]).toEqual([5, [1, 1, 1, 1]]);
  });
});

test.each([
  ["appends it if only its own disk is behind", false, 3],
  ["drops it if too much waits for a quorum", true, 2],
])("a leader that cannot hold one more forwarded proposal %s", async (_, awaitsQuorum, lastIndex) => {
  const member = await leading();
  const { driver, node } = member.replica;
  member.backend.pendingWrites = 1_000_000;
  const message = proposal();
  for (let i = 0; i < HELD_MESSAGES_MAX; i++) driver.receive(message);
  const spy = vi.spyOn(driver.backlog, "awaitsQuorum", "get").mockReturnValue(awaitsQuorum);
  driver.receive(message);
  spy.mockRestore();
  expect(node.last.index).toBe(lastIndex);
});

describe("a read in flight", () => {
  test.each<[string, (member: StartedReplica) => Promise<void>]>([
    ["the same member leads in a later term", (member) => member.receive(2n, Heartbeat, { term: 3 })],
    [
      "a forgotten leader is heard again",
      async (member) => {
        member.replica.onGone(2n);
        await turn();
        await member.receive(2n, Heartbeat);
      },
    ],
  ])("is requested again at once when %s", async (_, happen) => {
    const member = await following();
    await member.read("a");
    await happen(member);
    expect(member.sentOf(ReadIndex).map(({ to }) => to)).toEqual([2n, 2n]);
  });

  test("is not confirmed by a response whose context only begins with its ID", async () => {
    const member = await following();
    await member.read("a");
    const context = Uint8Array.of(...member.sentOf(ReadIndex)[0].entries[0].data, 0);
    await member.receive(2n, ReadIndexResp, {
      index: 1,
      entries: [new Entry(0, 0, EntryType.Normal, context)],
    });
    expect(member.outcomes).toEqual([]);
  });
});

test("the observer hears of the leadership only when that has changed", async () => {
  const member = await following();
  await member.append(2, 2);
  expect(member.events).toEqual(["leadership"]);
});

test("behind a long entry, a follower takes entries until they fill a quarter of its backlog's bound", async () => {
  const member = await following({ bounds: { diskBacklogBytes: 4 * 4 * QUEUED_ENTRY_BYTES } });
  const { replica } = member;
  member.isSlow = true;
  for (let index = 2; index <= 7; index++) await member.append(index, 2);
  expect([replica.appliedIndex, replica.node.last.index]).toEqual([1, 6]);
  member.isSlow = false;
  await turn();
  await member.append(7, 7);
  expect(replica.appliedIndex).toBe(7);
});

test("a follower takes any number of uncommitted entries while no entry is being applied", async () => {
  const member = await following({ bounds: { diskBacklogBytes: 4 * 4 * QUEUED_ENTRY_BYTES } });
  for (let index = 2; index <= 7; index++) await member.append(index, 1);
  expect(member.replica.node.last.index).toBe(7);
});

describe("of three parts of a batch, one turn applies", () => {
  const COUNT = 2 * RESPONSES_TOGETHER + 1;
  const data = requestOf("e");
  const batch = () => Array.from({ length: COUNT }, (_, i) => new Entry(2, i + 1, EntryType.Normal, data));

  /** Handles a message from the leader, and lets one turn pass. */
  async function receive({ driver }: PlayedReplica, type: MessageType, fields: Partial<RaftMessage>) {
    driver.receive(Object.assign(new RaftMessage(type, 1n, 2n), { term: 2 }, fields));
    await turns(1);
  }

  test.each([
    ["all if they are quick", APPLY_TURN_MS / 2 - 1, true, COUNT],
    ["those that begin within its time", APPLY_TURN_MS / 2, true, 2 * RESPONSES_TOGETHER],
    ["all at startup, however slow they are", APPLY_TURN_MS, false, COUNT],
  ])("%s", async (_, partMs, hasTurned, applied) => {
    const member = new PlayedReplica([1n, 2n, 3n], new HeldLog());
    if (hasTurned) await member.propose();
    member.clock.now = () => Math.floor(member.applied.length / RESPONSES_TOGETHER) * partMs;
    await receive(member, App, { entries: batch(), commit: COUNT });
    member.driver.stop();
    expect(member.applied).toHaveLength(applied);
  });

  test("only the first one if that is slow and the batch is the last, however much memory it takes", async () => {
    const member = new PlayedReplica([1n, 2n, 3n], new HeldLog(), { diskBacklogBytes: 4096 });
    await receive(member, App, { entries: batch() });
    await turn();
    member.clock.now = () => member.applied.length * APPLY_TURN_MS;
    await receive(member, Heartbeat, { commit: COUNT });
    member.driver.stop();
    expect(member.applied).toHaveLength(RESPONSES_TOGETHER);
  });
});
