// Tests what the archive's writer gets from a member, whose replica is a fake and whose WAL is in memory.

import { expect, onTestFinished, test, vi } from "vitest";
import { EMPTY_BYTES } from "#base";
import { Entry, EntryType, ErrTimeout, HardState, Operation, type RpcError } from "#proto";
import type { Server } from "#server";
import { MemoryDisk, Wal } from "#storage";
import { ManualClock, turns } from "#testing";
import { memberLogOf, withoutToken } from "./member-log.js";

const ENTRIES = Array.from({ length: 9 }, (_, i) => new Entry(1, i + 1));

interface Read {
  onReady(): void;
  onFailed(error: RpcError): void;
}

/** Returns the log of member 0x20, which has applied 9 entries, and has those from 5 on in memory. */
function memberOf() {
  const [disk, clock] = [new MemoryDisk(), new ManualClock()];
  const committedEntries = vi.fn((from: number, end: number) => ENTRIES.slice(from - 1, end - 1));
  const replica = {
    isStopped: false,
    hasLeader: true,
    firstIndexInMemory: 5,
    appliedIndex: 9,
    node: { committedEntries },
    read: vi.fn<(read: Read) => void>(),
    propose: vi.fn(),
  };
  const tasks = { archive: {}, askPeerStatus: vi.fn<(id: bigint) => Promise<unknown>>() };
  const server = {
    booted: { clusterId: 0xcn, localId: 0x20n, origin: { disk, wal: { directory: "/wal" } } },
    history: { current: null },
    state: { members: { list: () => [0x10n, 0x11n, 0x20n, 0x30n].map((id) => ({ id })) } },
    replica,
    tasks,
  };
  const log = memberLogOf(server as unknown as Server, clock);
  const read = async (from: number, to: number): Promise<number[]> =>
    (await log.read(from, to, 1e6)).map(({ index }) => index);
  return { clock, committedEntries, disk, log, read, replica, tasks };
}

test("it reports the member's history, its place among the members, and whether it has stopped", () => {
  const { log, replica } = memberOf();
  replica.isStopped = true;
  expect([log.history(), log.place(), log.isStopped()]).toEqual([
    null,
    { rank: 2, isOnlyMember: false },
    true,
  ]);
});

test("entries come from Raft's log in memory, and only older ones from the WAL", async () => {
  const { disk, read } = memberOf();
  const wal = await Wal.create(disk, "/wal", EMPTY_BYTES, { segmentBytes: 4096 });
  onTestFinished(() => wal.close());
  await wal.save(new HardState(1, 0n, 9), ENTRIES);
  expect([await read(5, 7), await read(2, 3), await read(3, 7)]).toEqual([
    [5, 6, 7],
    [2, 3],
    [3, 4],
  ]);
});

test("kept entries outlast Raft's log in memory, and each is taken from there once", async () => {
  const { committedEntries, log, read, replica } = memberOf();
  replica.appliedIndex = 8;
  log.keepFrom(2);
  replica.appliedIndex = 9;
  for (let i = 0; i < 2; i++) log.keepFrom(6);
  replica.firstIndexInMemory = 10;
  expect(await read(6, 9)).toEqual([6, 7, 8, 9]);
  expect(committedEntries.mock.calls).toEqual([
    [5, 9, 16 << 20],
    [9, 10, 16 << 20],
  ]);
});

test("a member that no longer keeps entries has to take them from Raft's log again", async () => {
  const { committedEntries, log, read } = memberOf();
  log.keepFrom(6);
  log.keepFrom(undefined);
  await read(6, 7);
  expect(committedEntries).toHaveBeenLastCalledWith(6, 8, 1e6);
});

const orPending = (result: Promise<unknown>): Promise<unknown> =>
  Promise.race([result, turns(1).then(() => "pending")]);

test.each<[string, boolean, (read: Read) => void, boolean]>([
  ["succeeds with a linearizable read", true, (read) => read.onReady(), true],
  ["fails with that read", true, (read) => read.onFailed(ErrTimeout), false],
  ["is not tried without a leader", false, (read) => read.onReady(), false],
])("a confirmation %s", async (_, hasLeader, respond, isConfirmed) => {
  const { log, replica } = memberOf();
  replica.hasLeader = hasLeader;
  replica.read.mockImplementation(respond);
  expect(await orPending(log.confirm())).toBe(isConfirmed);
});

test("a confirmation fails after 500 ms without a response", async () => {
  const { clock, log, replica } = memberOf();
  replica.hasLeader = true;
  replica.read.mockImplementation(() => {});
  const confirming = log.confirm();
  await turns(1);
  clock.advance(499);
  expect(await orPending(confirming)).toBe("pending");
  clock.advance(1);
  expect(await orPending(confirming)).toBe(false);
});

test("the request that changes nothing is a listing of the alarms", () => {
  const { log, replica } = memberOf();
  log.proposeNothing();
  expect(replica.propose.mock.calls).toMatchObject([[{ field: Operation.Alarm.field }, { length: 0 }, {}]]);
});

test("an announcement is published for the peers, and theirs have 300 ms to arrive", async () => {
  const { clock, log, tasks } = memberOf();
  log.announce("ours");
  expect(tasks.archive).toEqual({ lastSegment: "ours" });
  tasks.askPeerStatus.mockResolvedValueOnce({ lastSegment: "theirs" }).mockReturnValue(new Promise(() => {}));
  const answers = Promise.all(["10", "30"].map((id) => log.announcementOf(id)));
  await turns(1);
  clock.advance(299);
  expect(await orPending(answers)).toBe("pending");
  clock.advance(1);
  expect(await orPending(answers)).toEqual(["theirs", undefined]);
  expect(tasks.askPeerStatus.mock.calls).toEqual([[0x10n], [0x30n]]);
});

test("a configuration change is not searched for a token, because it is another message", () => {
  const entry = new Entry(1, 1, EntryType.ConfChange, Uint8Array.of(0xff));
  expect(withoutToken(entry)).toBe(entry);
});
