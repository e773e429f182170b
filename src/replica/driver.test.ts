// Tests what the driver does without waiting for the disk, and what has to wait for it.

import { describe, expect, test, vi } from "vitest";
import { ConfState, Entry, EntryType, type HardState, MessageType, RaftMessage, Snapshot } from "#proto";
import type { LogWriter } from "./append-queue.js";
import {
  APPLY_TURN_MS,
  DATABASE_STALL_MS,
  DISK_BACKLOG_BYTES_MAX,
  HELD_MESSAGES_MAX,
  PROPOSAL_BATCH_ENTRIES_MIN,
  REQUEST_TIMEOUT_MS,
  RESPONSES_TOGETHER,
  WAL_STALL_MS,
} from "./limits.js";
import { ReadCallbacks } from "./reads.js";
import { HeldLog, PlayedReplica, requestOf, turn } from "./testkit.js";

async function leader() {
  const log = new HeldLog();
  const member = new PlayedReplica([1n], log);
  const { clock, driver, errors } = member;
  driver.report((node) => node.campaign());
  await turn();
  const propose = (count: number, name: string) =>
    member.propose(...Array.from({ length: count }, (_, i) => `${name}${i}`));
  return { clock, driver, log, member, errors, propose };
}

function message(type: MessageType): RaftMessage {
  const m = new RaftMessage(type);
  m.from = 2n;
  m.to = 1n;
  m.term = 2;
  return m;
}

/** A proposal that another member forwards. */
function forwarded(text: string): RaftMessage {
  const m = message(MessageType.Prop);
  m.term = 0;
  m.entries = [new Entry(0, 0, EntryType.Normal, requestOf(text))];
  return m;
}

/** An append from member 2 of the entry at `index`, which is named after it. */
function append(index: number, commit: number): RaftMessage {
  const entries = [new Entry(2, index, EntryType.Normal, requestOf(`e${index}`))];
  return Object.assign(message(MessageType.App), {
    index: index - 1,
    logTerm: index > 1 ? 2 : 0,
    commit,
    entries,
  });
}

/** Member 1 leads three members, and then its disk hangs. */
async function hungLeader(diskBacklogBytes = DISK_BACKLOG_BYTES_MAX) {
  const log = new HeldLog();
  const member = new PlayedReplica([1n, 2n, 3n], log, { diskBacklogBytes });
  const from = async (id: bigint, type: MessageType, index = 0) => {
    member.driver.receive(Object.assign(message(type), { from: id, term: 1, index }));
    await turn();
  };
  member.driver.report((node) => node.campaign());
  await turn();
  await from(2n, MessageType.PreVoteResp);
  await from(2n, MessageType.VoteResp);
  for (const id of [2n, 3n]) await from(id, MessageType.AppResp, 1);
  log.isHung = true;
  return { log, member, acknowledge: (id: bigint) => from(id, MessageType.AppResp, member.node.last.index) };
}

function hungFollower() {
  const log = new HeldLog();
  log.isHung = true;
  const member = new PlayedReplica([1n, 2n, 3n], log);
  const sent = (type: MessageType) => member.sent.filter((m) => m.type === type);
  return { log, member, driver: member.driver, sent };
}

describe("RaftDriver", () => {
  test("holds back proposals while the disk falls behind", async () => {
    const { driver, member, propose } = await leader();
    member.committer.keepsUp = false;
    await propose(3, "p");
    expect(member.applied).toEqual([]);
    member.committer.keepsUp = true;
    driver.tick(0);
    await turn();
    expect(member.applied).toEqual(["p0", "p1", "p2"]);
  });

  test("pauses applying while the committer is overfull, and then applies each entry once", async () => {
    const { driver, member } = hungFollower();
    const count = 3 * RESPONSES_TOGETHER;
    member.committer.isOverfull = true;
    for (let index = 1; index <= count; index++) driver.receive(append(index, index));
    await turn();
    driver.tick(0);
    await turn();
    expect(member.applied).toHaveLength(RESPONSES_TOGETHER);
    member.committer.isOverfull = false;
    driver.schedule();
    await turn();
    expect(member.applied).toEqual(Array.from({ length: count }, (_, i) => `e${i + 1}`));
  });

  test("lets the event loop run between slow entries, and applies each entry once", async () => {
    const { driver, member } = hungFollower();
    driver.schedule();
    await turn();
    const count = 3 * RESPONSES_TOGETHER;
    vi.spyOn(member.clock, "now").mockImplementation(() => member.applied.length * APPLY_TURN_MS);
    for (let index = 1; index <= count; index++) driver.receive(append(index, index));
    await new Promise(setImmediate);
    expect(member.applied).toHaveLength(RESPONSES_TOGETHER);
    await turn();
    expect(member.applied).toEqual(Array.from({ length: count }, (_, i) => `e${i + 1}`));
  });

  test.each([
    [DISK_BACKLOG_BYTES_MAX, true],
    [8 << 20, false],
  ])(
    "with 5 MB of slow entries to apply and a bound of %i bytes, yields at once: %s",
    async (diskBacklogBytes, yields) => {
      const member = new PlayedReplica([1n, 2n, 3n], new HeldLog(), { diskBacklogBytes });
      const count = 2500;
      const entries = Array.from(
        { length: count },
        (_, i) => new Entry(2, i + 1, EntryType.Normal, requestOf("e".repeat(2000))),
      );
      member.driver.receive(Object.assign(append(1, 0), { entries }));
      await turn();
      vi.spyOn(member.clock, "now").mockImplementation(() => member.applied.length * APPLY_TURN_MS);
      member.driver.receive(append(count + 1, count));
      await new Promise(setImmediate);
      expect(member.applied.length === RESPONSES_TOGETHER).toBe(yields);
      await expect.poll(() => member.applied.length).toBe(count);
    },
  );

  test("holds back forwarded proposals too, ahead of its own", async () => {
    const { driver, member, propose } = await leader();
    member.committer.keepsUp = false;
    driver.receive(forwarded("f"));
    await propose(1, "p");
    expect(member.applied).toEqual([]);
    member.committer.keepsUp = true;
    driver.tick(0);
    await turn();
    expect(member.applied).toEqual(["f", "p0"]);
  });

  test("drops a forwarded proposal that its sender has since abandoned", async () => {
    const { clock, driver, member } = await leader();
    member.committer.keepsUp = false;
    driver.receive(forwarded("late"));
    clock.advance(REQUEST_TIMEOUT_MS);
    member.committer.keepsUp = true;
    driver.tick(0);
    await turn();
    expect(member.applied).toEqual([]);
  });

  test("a new member does not warn about its leader's responses before its snapshot has brought the member list", () => {
    const member = new PlayedReplica([]);
    member.driver.receive(message(MessageType.Heartbeat));
    member.driver.receive(message(MessageType.ReadIndexResp));
    expect(member.rejections).toEqual([]);
    member.driver.receive(Object.assign(message(MessageType.ReadIndexResp), { from: 3n }));
    expect(member.rejections).toMatchObject([{ "remote-peer-id": "3" }]);
  });

  test("does not propose a request that timed out while there was no leader", async () => {
    const member = new PlayedReplica([1n]);
    await member.propose("old");
    member.proposals.now += 10_000;
    member.proposals.expire();
    await member.propose("new");
    member.driver.report((node) => node.campaign());
    await turn();
    await turn();
    expect(member.outcomes).toEqual(["old: ProposalDeadline", "new: written"]);
    expect(member.applied).toEqual(["new"]);
  });

  test("does not mark entries after a snapshot as committed before they are in the WAL", async () => {
    const written: string[] = [];
    const note = (name: string, state: HardState | undefined, entries: readonly Entry[]) => {
      written.push(`${name} commit=${state?.commit} entries=${entries.map(({ index }) => index)}`);
      return Promise.resolve();
    };
    const log: LogWriter = { save: (state, entries) => note("log", state, entries), probe: async () => {} };
    const recordSnapshot = ({ index }: Snapshot, state: HardState | undefined) =>
      note(`snapshot ${index}`, state, []);
    const member = new PlayedReplica([1n, 2n], log);
    Object.assign(member.installer, { recordSnapshot, installSnapshot: () => Promise.resolve() });
    const { driver } = member;
    const snap = message(MessageType.Snap);
    snap.snapshot = new Snapshot(5, 2, new ConfState([1n, 2n]));
    const append = message(MessageType.App);
    append.index = 5;
    append.logTerm = 2;
    append.entries = [new Entry(2, 6, EntryType.Normal, requestOf("six"))];
    append.commit = 6;
    driver.receive(snap);
    driver.receive(append);
    await turn();
    await turn();
    driver.stop();
    expect(written.slice(0, 2)).toEqual(["snapshot 5 commit=5 entries=", "log commit=6 entries=6"]);
    expect(member.applied).toEqual(["six"]);
  });

  test("halves a large batch, and lets responses leave while the rest of a half is applied", async () => {
    const { log, member, propose } = await leader();
    const count = 4 * PROPOSAL_BATCH_ENTRIES_MIN;
    log.isHung = true;
    await propose(count, "a");
    expect(log.saved).toEqual([1, count / 2, count / 2]);
    await log.endSave(1);
    expect(member.responded).toEqual(expect.arrayContaining([1, 2, 3, 4].map((n) => n * RESPONSES_TOGETHER)));
    expect(member.applied).toHaveLength(count / 2);
  });

  test("a sole voter applies no entry whose fsync never completes", async () => {
    const { driver, log, member, propose } = await leader();
    log.isHung = true;
    await propose(1, "a");
    for (let i = 0; i < 100; i++) driver.tick(0);
    await turn();
    expect(member.applied).toEqual([]);
    await log.endSave();
    expect(member.applied).toEqual(["a0"]);
  });

  test("a leader with a hung disk commits once both followers have the entry, and not before", async () => {
    const { acknowledge, member } = await hungLeader();
    await member.propose("a");
    await acknowledge(2n);
    expect(member.outcomes).toEqual([]);
    await acknowledge(3n);
    expect(member.outcomes).toEqual(["a: written"]);
    expect(member.node.durableIndex).toBe(1);
  });

  test.each([
    ["its WAL", WAL_STALL_MS, 0],
    ["its database", 0, DATABASE_STALL_MS],
  ])(
    "a leader stops waiting for its database when %s has stalled, up to the bound",
    async (_, walMs, databaseMs) => {
      const { acknowledge, member } = await hungLeader();
      await member.propose("a");
      for (const id of [2n, 3n]) await acknowledge(id);
      member.committer.keepsUp = false;
      await member.propose("b");
      expect(member.node.last.index).toBe(2);
      member.clock.advance(walMs);
      member.committer.pendingMs = databaseMs;
      await member.propose();
      expect(member.node.last.index).toBe(3);
      member.committer.bytes = DISK_BACKLOG_BYTES_MAX / 2;
      await member.propose("c");
      expect(member.node.last.index).toBe(3);
    },
  );

  test("a leader holds proposals while too much waits for the disks of a quorum", async () => {
    const { acknowledge, member } = await hungLeader(2_000_000);
    const { driver, node } = member;
    // Its own disk is not what stops it.
    vi.spyOn(driver.backlog, "stopsLeader", "get").mockReturnValue(false);
    driver.receive(forwarded("x".repeat(1_000_000)));
    await member.propose("own");
    for (let i = 0; i <= HELD_MESSAGES_MAX; i++) driver.receive(forwarded("held"));
    await turn();
    expect(node.last.index).toBe(2);
    for (let round = 0; round < 3; round++) {
      for (const id of [2n, 3n]) await acknowledge(id);
      await turn();
    }
    expect(node.last.index).toBe(3 + HELD_MESSAGES_MAX);
  });

  test("a follower with a hung disk applies and responds to heartbeats, but neither acknowledges nor votes", async () => {
    const { driver, log, member, sent } = hungFollower();
    for (const m of [append(1, 0), append(2, 2), message(MessageType.Heartbeat)]) driver.receive(m);
    await turn();
    expect(member.applied).toEqual(["e1", "e2"]);
    expect(sent(MessageType.HeartbeatResp).map(({ index }) => index)).toEqual([1, 2]);
    const context = new TextEncoder().encode("CampaignTransfer");
    driver.receive(
      Object.assign(message(MessageType.Vote), { from: 3n, term: 3, index: 2, logTerm: 2, context }),
    );
    await turn();
    expect([...sent(MessageType.AppResp), ...sent(MessageType.VoteResp)]).toEqual([]);
    await log.endSave(1);
    expect(sent(MessageType.AppResp).map(({ index }) => index)).toEqual([1, 2]);
    expect(sent(MessageType.VoteResp)).toEqual([]);
    await log.endSave();
    expect(sent(MessageType.VoteResp)).toMatchObject([{ reject: false }]);
  });

  test("a follower has to catch up only if an append ends before the leader's commit index", () => {
    const { driver } = hungFollower();
    const seen = [append(1, 0), append(2, 2), append(3, 9), append(4, 4)].map((m) => {
      driver.receive(m);
      return driver.catchUpIndex;
    });
    expect(seen).toEqual([0, 0, 9, 9]);
  });

  test("empty appends add nothing to the backlog of a follower whose disk hangs", async () => {
    const { driver, log, sent } = hungFollower();
    driver.receive(append(1, 1));
    await turn();
    const { bytes } = driver.backlog;
    for (let round = 0; round < 20; round++) {
      driver.receive(Object.assign(append(2, 1), { entries: [] }));
      await turn();
    }
    expect(driver.backlog.bytes).toBe(bytes);
    await log.endSave();
    expect(sent(MessageType.AppResp).map(({ index }) => index)).toEqual([1]);
    expect(driver.backlog.bytes).toBe(0);
  });

  test("a follower accepts a leadership transfer only if its disk completes a write in time", async () => {
    const { driver, log, member } = hungFollower();
    driver.receive(message(MessageType.Heartbeat));
    await turn();
    await log.endSave();
    driver.receive(message(MessageType.TimeoutNow));
    member.clock.advance(1000);
    await log.endSave();
    expect([member.node.term, member.node.leader]).toEqual([2, 2n]);
    driver.receive(message(MessageType.TimeoutNow));
    await log.endSave();
    expect(member.node.term).toBe(3);
  });

  test("an entry that replaces an older one is durable only when its own write is", async () => {
    const { driver, log } = hungFollower();
    driver.receive(append(1, 0));
    await turn();
    const entries = [new Entry(3, 1, EntryType.Normal, requestOf("new"))];
    driver.receive(Object.assign(append(1, 1), { term: 3, entries }));
    await turn();
    await log.endSave(1);
    expect(driver.storage.lastIndex()).toBe(1);
    expect(driver.appends.whenDurable(1)).toBeDefined();
    await log.endSave();
    expect(driver.appends.whenDurable(1)).toBeUndefined();
  });

  test("a follower with a full backlog drops appends, and is overrun until it has caught up", async () => {
    const { driver, member } = hungFollower();
    const receive = async (backlogBytes: number, m: RaftMessage) => {
      member.committer.bytes = backlogBytes;
      driver.receive(m);
      await turn();
      return [member.node.last.index, driver.backlog.isOverrun];
    };
    expect(await receive(0, append(1, 1))).toEqual([1, false]);
    expect(await receive(DISK_BACKLOG_BYTES_MAX, append(2, 1))).toEqual([1, false]);
    expect(await receive(DISK_BACKLOG_BYTES_MAX / 2, append(3, 3))).toEqual([1, true]);
    expect(await receive(0, append(2, 3))).toEqual([2, true]);
    expect(await receive(0, append(3, 3))).toEqual([3, false]);
  });

  test("a read that arrives during a ReadIndex round starts the next round as soon as that one ends", async () => {
    const { driver, member, sent } = hungFollower();
    const read = () => {
      member.reads.add(new ReadCallbacks(vi.fn(), vi.fn()), 0);
      driver.schedule();
      return turn();
    };
    driver.receive(message(MessageType.Heartbeat));
    await turn();
    await read();
    await read();
    const [{ entries }] = sent(MessageType.ReadIndex);
    driver.receive(Object.assign(message(MessageType.ReadIndexResp), { entries }));
    await turn();
    expect(sent(MessageType.ReadIndex)).toHaveLength(2);
  });

  test("a failed write stops the member, and waiting requests are rejected", async () => {
    const failure = new Error("EIO");
    const fail = () => Promise.reject(failure);
    const member = new PlayedReplica([1n, 2n, 3n], { save: fail, probe: fail });
    member.driver.receive(append(1, 1));
    await turn();
    expect(member.errors).toEqual([failure]);
    expect(member.sent.filter(({ type }) => type === MessageType.AppResp)).toEqual([]);
    await expect(member.driver.appends.whenDurable(1)).rejects.toBe(failure);
  });

  test("logs messages that raft rejects, and continues", async () => {
    const { driver, errors, member, propose } = await leader();
    driver.receive(message(MessageType.AppResp));
    driver.receive(message(MessageType.Hup));
    const withoutSender = message(MessageType.Heartbeat);
    withoutSender.from = 0n;
    driver.receive(withoutSender);
    const refusal = (peer: string, type: string, error: string) => ({
      "remote-peer-id": peer,
      "message-type": type,
      "message-term": 2,
      error,
    });
    expect(member.rejections).toEqual([
      refusal("2", "MsgAppResp", "raft: cannot step as peer not found"),
      refusal("2", "MsgHup", "raft: cannot step raft local message"),
      refusal("0", "MsgHeartbeat", "raft: malformed message"),
    ]);
    await propose(1, "a");
    expect(member.applied).toEqual(["a0"]);
    expect(errors).toEqual([]);
  });
});
