import { describe, expect, test, vi } from "vitest";
import { Entry, EntryType, HardState, MessageType, RaftMessage, Snapshot } from "#proto";
import { MemoryLogStorage } from "#raft";
import { ManualClock, turns } from "#testing";
import { AppendQueue } from "./append-queue.js";
import { QUEUED_ENTRY_BYTES, QUEUED_WRITE_BYTES } from "./limits.js";
import { HeldLog } from "./testkit.js";

test("a WAL write that overtakes an earlier one stops the member, and nothing is acknowledged", async () => {
  const finishes: (() => void)[] = [];
  const save = (): Promise<void> => new Promise((resolve) => finishes.push(resolve));
  const listener = { onDurable: vi.fn(), onFailed: vi.fn() };
  const snapshots = { recordSnapshot: save, installSnapshot: save };
  const queue = new AppendQueue(
    new MemoryLogStorage(),
    { save, probe: save },
    snapshots,
    listener,
    new ManualClock(),
  );
  for (const index of [1, 2]) {
    const message = new RaftMessage(MessageType.StorageAppend);
    message.entries = [new Entry(1, index, EntryType.Normal, new Uint8Array(1))];
    queue.add(message);
  }
  finishes[1]();
  await turns();
  expect(String(listener.onFailed.mock.calls[0])).toContain("finished before an earlier one");
  expect(listener.onDurable).not.toHaveBeenCalled();
});

test.each<[string, Partial<RaftMessage>, number]>([
  ["nothing", {}, 1],
  ["an entry", { entries: [new Entry(1, 2, EntryType.Normal, new Uint8Array(1))] }, 2],
  ["a hard state", { term: 2 }, 2],
  ["another response", { responses: [new RaftMessage(MessageType.AppResp, 3n)] }, 2],
])(
  "a write that adds %s to the unfinished one leaves the right number of them",
  async (_, fields, writes) => {
    const log = new HeldLog();
    log.isHung = true;
    const listener = { onDurable: vi.fn(), onFailed: vi.fn() };
    const snapshots = { recordSnapshot: vi.fn(), installSnapshot: vi.fn() };
    const queue = new AppendQueue(new MemoryLogStorage(), log, snapshots, listener, new ManualClock());
    const responses = [new RaftMessage(MessageType.AppResp, 2n)];
    for (const more of [{ entries: [new Entry(1, 1, EntryType.Normal, new Uint8Array(1))] }, fields])
      queue.add(Object.assign(new RaftMessage(MessageType.StorageAppend), { responses }, more));
    log.isHung = false;
    await log.endSave();
    expect(listener.onDurable).toHaveBeenCalledTimes(writes);
  },
);

/** A queue in front of a disk that records each operation, and finishes it only when the test says so. */
function begin() {
  const operations: string[] = [];
  const pending: ((error?: Error) => void)[] = [];
  const operate = (name: string): Promise<void> => {
    operations.push(name);
    return new Promise((resolve, reject) => pending.push((error) => (error ? reject(error) : resolve())));
  };
  const commitOf = (state?: HardState): string => (state === undefined ? "" : ` commit=${state.commit}`);
  const storage = new MemoryLogStorage();
  const clock = new ManualClock();
  const listener = { onDurable: vi.fn(), onFailed: vi.fn() };
  const queue = new AppendQueue(
    storage,
    {
      save: (state, entries) => operate(`save [${entries.map(({ index }) => index)}]${commitOf(state)}`),
      probe: () => operate("probe"),
    },
    {
      recordSnapshot: (_, state) => operate(`record${commitOf(state)}`),
      installSnapshot: () => operate("install"),
    },
    listener,
    clock,
  );
  const add = (fields: Partial<RaftMessage>): void =>
    queue.add(Object.assign(new RaftMessage(MessageType.StorageAppend), fields));
  /** Ends the oldest operation. */
  const finish = (error?: Error): Promise<void> => {
    pending.shift()?.(error);
    return turns(1);
  };
  return { add, clock, finish, listener, operations, queue, storage };
}

const entryAt = (index: number): Entry => new Entry(1, index, EntryType.Normal, new Uint8Array(10));

test("a write counts with its payload and overhead until it is durable", async () => {
  const { add, finish, queue } = begin();
  add({ entries: [entryAt(1), entryAt(2)] });
  expect(queue.bytes).toBe(QUEUED_WRITE_BYTES + 2 * (QUEUED_ENTRY_BYTES + 10));
  await finish();
  expect(queue.bytes).toBe(0);
});

test("only a write that has a hard state changes the saved one", async () => {
  const { add, finish, operations, storage } = begin();
  add({ term: 2, vote: 3n, commit: 0 });
  add({ entries: [entryAt(1)] });
  await finish();
  await finish();
  expect(operations).toEqual(["save [] commit=0", "save [1]"]);
  expect(storage.initialState().hardState).toEqual(new HardState(2, 3n, 0));
});

test("the database does not wait for writes of later entries, or of none", () => {
  const { add, queue } = begin();
  add({ entries: [entryAt(5)] });
  add({ term: 2 });
  expect([queue.whenDurable(4), queue.whenDurable(5)]).toEqual([undefined, expect.any(Promise)]);
});

describe("a write that has only responses", () => {
  const ack = (fields: Partial<RaftMessage> = {}) =>
    Object.assign(new RaftMessage(MessageType.AppResp, 2n), fields);

  test.each<Partial<RaftMessage>>([
    { type: MessageType.VoteResp },
    { term: 2 },
    { index: 2 },
    { logTerm: 2 },
    { reject: true },
  ])("is kept if one of them differs from those of the unfinished write in %o", (fields) => {
    const { add, operations } = begin();
    add({ responses: [ack()] });
    add({ responses: [ack(), ack(fields)] });
    expect(operations).toHaveLength(2);
  });

  test("is left out only while the write that it repeats is unfinished", async () => {
    const { add, finish, operations } = begin();
    add({ term: 2 });
    add({ responses: [ack()] });
    const counts = [];
    for (let round = 0; round < 2; round++) {
      await finish();
      add({ responses: [ack()] });
      counts.push(operations.length);
    }
    expect(counts).toEqual([2, 3]);
  });
});

describe("a probe of the disk", () => {
  test("is shared by all who ask meanwhile, and no earlier write stands in for it", async () => {
    const { add, clock, finish, operations, queue } = begin();
    add({ term: 2 });
    const probes = [queue.probe(100), queue.probe(200)];
    await finish();
    clock.advance(100);
    await finish();
    expect([await Promise.all(probes), operations, clock.pending]).toEqual([
      [false, true],
      ["save [] commit=0", "probe"],
      0,
    ]);
  });

  test("fails at once if a write has already waited for its timeout", async () => {
    const { add, clock, queue } = begin();
    add({ term: 2 });
    clock.advance(100);
    const probe = queue.probe(100);
    expect(clock.pending).toBe(0);
    expect(await probe).toBe(false);
  });
});

describe("a snapshot", () => {
  const snapshot = new Snapshot(5, 1);

  test("is installed after the earlier writes and before the later ones, and that is no hung WAL", async () => {
    const { add, clock, finish, operations, queue } = begin();
    add({ term: 2 });
    add({ snapshot });
    add({ entries: [entryAt(6)] });
    const seen = [operations.splice(0)];
    await finish();
    add({ entries: [entryAt(7)] });
    clock.advance(100);
    expect(queue.pendingMs).toBe(0);
    for (let i = 0; i < 2; i++) {
      seen.push(operations.splice(0));
      await finish();
    }
    expect([...seen, operations]).toEqual([
      ["save [] commit=0"],
      ["record"],
      ["install"],
      ["save [6]", "save [7]"],
    ]);
  });

  test("is recorded with the commit index of its hard state, if that is lower", () => {
    const { add, operations } = begin();
    add({ snapshot, term: 2, commit: 4 });
    expect(operations).toEqual(["record commit=4"]);
  });
});

test("after a stop no write or probe begins, and `settle` waits for the write in flight", async () => {
  const { add, clock, finish, listener, operations, queue } = begin();
  add({ term: 2 });
  queue.stop();
  add({ term: 3 });
  const probe = queue.probe(100);
  expect([operations.length, clock.pending]).toEqual([1, 0]);
  const durableAtEnd = queue.settle().then(() => listener.onDurable.mock.calls.length);
  await turns(1);
  await finish();
  expect([await probe, await durableAtEnd]).toEqual([false, 1]);
});

test("after a failed write no other begins", async () => {
  const { add, finish, operations } = begin();
  add({ term: 2 });
  await finish(new Error("EIO"));
  add({ term: 3 });
  expect(operations).toHaveLength(1);
});
