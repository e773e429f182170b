// What the driver overlaps, and what it must not.

import { describe, expect, test } from "vitest";
import { ConfState, Entry, EntryType, type HardState, MessageType, RaftMessage, Snapshot } from "#proto";
import type { LogWriter } from "./driver.js";
import { ANSWERED_TOGETHER, REQUEST_TIMEOUT_MS, SYNC_BESIDE_ENTRIES } from "./limits.js";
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

const LARGE = SYNC_BESIDE_ENTRIES + 1;

describe("RaftDriver", () => {
  test("lets proposals wait while the disk falls behind", async () => {
    const { driver, member, propose } = await leader();
    member.committer.keepsUp = false;
    await propose(3, "p");
    expect(member.applied).toEqual([]);
    member.committer.keepsUp = true;
    driver.tick(0);
    await turn();
    expect(member.applied).toEqual(["p0", "p1", "p2"]);
  });

  test("lets what other members forward wait too, ahead of its own", async () => {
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

  test("does not take what another member forwarded and has given up since", async () => {
    const { clock, driver, member } = await leader();
    member.committer.keepsUp = false;
    driver.receive(forwarded("late"));
    clock.advance(REQUEST_TIMEOUT_MS);
    member.committer.keepsUp = true;
    driver.tick(0);
    await turn();
    expect(member.applied).toEqual([]);
  });

  test("a new member does not warn of its leader's answers, though it knows no members before its image has come", () => {
    const member = new PlayedReplica([]);
    member.driver.receive(message(MessageType.Heartbeat));
    member.driver.receive(message(MessageType.ReadIndexResp));
    expect(member.refusals).toEqual([]);
    member.driver.receive(Object.assign(message(MessageType.ReadIndexResp), { from: 3n }));
    expect(member.refusals).toMatchObject([{ "remote-peer-id": "3" }]);
  });

  test("does not propose what has timed out while there was no leader", async () => {
    const member = new PlayedReplica([1n]);
    await member.propose("old");
    member.proposals.now += 10_000;
    member.proposals.expire();
    await member.propose("new");
    member.driver.report((node) => node.campaign());
    await turn();
    await turn();
    expect(member.outcomes).toEqual(["old: NoLeader", "new: written"]);
    expect(member.applied).toEqual(["new"]);
  });

  test("does not say that entries behind a snapshot are committed before the log has them", async () => {
    const written: string[] = [];
    const note = (name: string, state: HardState | undefined, entries: readonly Entry[]) => {
      written.push(`${name} commit=${state?.commit} entries=${entries.map(({ index }) => index)}`);
      return Promise.resolve();
    };
    const log: LogWriter = {
      canSaveSync: false,
      hasRoomFor: () => true,
      saveSync: () => undefined,
      save: (state, entries) => note("log", state, entries),
    };
    const announce = ({ index }: Snapshot, state: HardState | undefined) =>
      note(`snapshot ${index}`, state, []);
    const member = Object.assign(new PlayedReplica([1n, 2n], log), {
      installSnapshot: () => Promise.resolve(),
      snapshots: { announce },
    });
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

  test("writes and applies a small batch in one turn", async () => {
    const { log, member, propose } = await leader();
    await propose(3, "a");
    expect(member.applied).toEqual(["a0", "a1", "a2"]);
    expect(log.savedHere).toContain(3);
    expect(log.savedBeside).toEqual([]);
  });

  test("applies a large batch while the next one is being synced, and that one only when it is durable", async () => {
    const { log, member, errors, propose } = await leader();
    await propose(LARGE, "a");
    expect(log.savedBeside).toEqual([LARGE]);
    expect(member.applied).toEqual([]);
    await propose(LARGE, "b");
    // It waits for the first: one write at a time.
    expect(log.savedBeside).toEqual([LARGE]);

    await log.endSave();
    expect(log.savedBeside).toEqual([LARGE, LARGE]);
    expect(member.applied).toHaveLength(LARGE);
    expect(member.applied.at(-1)).toBe(`a${LARGE - 1}`);

    await log.endSave();
    expect(member.applied).toHaveLength(2 * LARGE);
    expect(member.applied.at(-1)).toBe(`b${LARGE - 1}`);
    expect(errors).toEqual([]);
  });

  test("halves what is more than a large batch, and lets answers leave while the rest of a half is applied", async () => {
    const { log, member, propose } = await leader();
    const count = 8 * SYNC_BESIDE_ENTRIES;
    await propose(count, "a");
    expect(log.savedBeside).toEqual([count / 2]);
    await log.endSave();
    expect(log.savedBeside).toEqual([count / 2, count / 2]);
    expect(member.answered).toEqual(expect.arrayContaining([1, 2, 3, 4].map((n) => n * ANSWERED_TOGETHER)));
    expect(member.applied).toHaveLength(count / 2);
  });

  test("answers the first append of a round at once, and syncs the others together", async () => {
    const log = new HeldLog();
    const { driver, sent } = new PlayedReplica([1n, 2n, 3n], log);
    for (let index = 0; index < 4; index++) {
      const entries = [new Entry(2, index + 1, EntryType.Normal, requestOf("a"))];
      const logTerm = index === 0 ? 0 : 2;
      driver.receive(Object.assign(message(MessageType.App), { index, logTerm, commit: index, entries }));
    }
    expect(sent.map(({ index }) => index)).toEqual([1]);
    await turn();
    expect(log.savedHere).toEqual([1, 3]);
  });

  test("applies nothing of a batch whose sync never ends", async () => {
    const { driver, log, member, propose } = await leader();
    await propose(LARGE, "a");
    await propose(1, "b");
    for (let i = 0; i < 100; i++) driver.tick(0);
    await turn();
    expect(log.savedBeside).toEqual([LARGE]);
    expect(member.applied).toEqual([]);
  });

  test("logs messages that raft does not take, and goes on", async () => {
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
    expect(member.refusals).toEqual([
      refusal("2", "MsgAppResp", "raft: cannot step as peer not found"),
      refusal("2", "MsgHup", "raft: cannot step raft local message"),
      refusal("0", "MsgHeartbeat", "raft: malformed message"),
    ]);
    await propose(1, "a");
    expect(member.applied).toEqual(["a0"]);
    expect(errors).toEqual([]);
  });
});
