import { describe, expect, test } from "vitest";
import { SeededRandom, SILENT } from "#base";
import { ConfState, Entry, EntryType, entrySize, HardState, MessageType, RaftMessage } from "#proto";
import { MemoryLogStorage, RawNode, TERM_COMPACTED } from "#raft";
import { recordingLogger } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { SpilledLog } from "./spilled-log.js";

const PATH = "/entries";
/** Ten of each term, five to a block. */
const ALL = Array.from(
  { length: 60 },
  (_, i) => new Entry(1 + Math.floor(i / 10), i + 1, EntryType.Normal, new Uint8Array(200_000).fill(i)),
);

function begin() {
  const disk = new FaultyDisk();
  const memory = new MemoryLogStorage();
  memory.append(ALL);
  const warnings: string[] = [];
  const log = new SpilledLog(memory, disk, PATH, { ...SILENT, warn: (text) => warnings.push(text) });
  const cut = async (needed: number, last: number): Promise<boolean> => {
    const isKept = await log.spill(needed, last);
    memory.compact(last);
    return isKept;
  };
  return { disk, log, cut, warnings };
}

const brief = ({ index, term, data }: Entry) => [index, term, data.length, data[0]];

test("entries that were evicted from memory are read from the file, with their terms", async () => {
  const { log, cut } = begin();
  expect([await cut(10, 23), await cut(10, 47)]).toEqual([true, true]);
  expect([log.firstIndex(), log.memory.firstIndex(), log.lastIndex()]).toEqual([11, 48, 60]);
  expect([log.term(9), log.entries(10, 12, 1)]).toEqual([TERM_COMPACTED, undefined]);
  for (const { index, term } of ALL.slice(9)) expect(log.term(index)).toBe(term);
  for (const [maxBytes, most] of [
    [1, 1],
    [450_000, 2],
    [1 << 20, 5],
  ]) {
    const read: Entry[] = [];
    while (read.length < 48) {
      const entries = log.entries(11 + read.length, 59, maxBytes)!;
      expect(entries.length).toBeGreaterThan(0);
      expect(entries.length).toBeLessThanOrEqual(most);
      read.push(...entries);
    }
    expect(read.map(brief)).toEqual(ALL.slice(10, 58).map(brief));
  }
});

test("a member gets smaller batches from the file than from memory", async () => {
  const { log, cut } = begin();
  await cut(0, 30);
  log.memory.setConfState(new ConfState([1n, 2n]));
  log.memory.setHardState(new HardState(6, 0n, 60));
  const random = new SeededRandom(1);
  const node = new RawNode({ id: 1n, storage: log, random, applied: 60, inflightBytesMax: 4e6 });
  /** @returns how many entries the leader sends upon the response */
  const answer = (type: MessageType, index: number): number => {
    node.step(Object.assign(new RaftMessage(type, 1n), { from: 2n, term: 7, index }));
    const { entries, messages } = node.ready();
    log.memory.append(entries);
    node.advance();
    return messages.reduce((sum, message) => sum + message.entries.length, 0);
  };
  node.campaign();
  answer(MessageType.PreVoteResp, 0);
  answer(MessageType.VoteResp, 0);
  answer(MessageType.HeartbeatResp, 0);
  expect(node.isLeader).toBe(true);
  expect([answer(MessageType.AppResp, 5), answer(MessageType.AppResp, 30)]).toEqual([5, 20]);
});

test("entries that no member needs any more are removed from the disk", async () => {
  const { disk, log, cut } = begin();
  await cut(0, 30);
  await cut(35, 40);
  expect([log.firstIndex(), log.term(35), log.term(34)]).toEqual([36, 4, TERM_COMPACTED]);
  expect((await disk.stat(PATH))?.size).toBeLessThan(1_100_000);
  await log.drop();
  expect([log.firstIndex(), await disk.stat(PATH)]).toEqual([41, undefined]);
});

test("corrupt entries count as compacted, and the file is started again", async () => {
  const { disk, log, cut, warnings } = begin();
  await cut(0, 30);
  const file = await disk.open(PATH, "r+");
  await file.write(1000, Uint8Array.of(99));
  expect([log.entries(1, 3, 1), log.firstIndex(), log.term(5), warnings.length]).toEqual([
    undefined,
    31,
    TERM_COMPACTED,
    1,
  ]);
  await cut(30, 40);
  expect(log.entries(31, 32, 1)?.map(brief)).toEqual([brief(ALL[30])]);
});

test("a failed disk write leaves no gap in the log", async () => {
  const { disk, log, cut, warnings } = begin();
  await cut(0, 20);
  disk.plan = ({ kind }) => (kind === "write" ? { fail: "ENOSPC" } : {});
  expect([await cut(0, 40), log.firstIndex(), warnings.length]).toEqual([false, 41, 1]);
});

describe("a file of small entries", () => {
  const SMALL = [1, 2, 2, 3, 3, 4, 4, 5].map(
    (term, i) => new Entry(term, i + 1, EntryType.Normal, new Uint8Array(10)),
  );
  const CANNOT_SPILL = "cannot spill log entries for lagging members; they may need a snapshot";

  /** Returns a log whose entries 2 to 5 are only in the file. */
  async function spilled() {
    const disk = new FaultyDisk();
    const { logger, lines } = recordingLogger();
    const log = new SpilledLog(new MemoryLogStorage(), disk, PATH, logger);
    log.memory.append(SMALL);
    await log.spill(1, 5);
    log.memory.compact(5);
    return { disk, lines, log };
  }

  test("returns the range that is asked for, as far as it fits the limit", async () => {
    const { log } = await spilled();
    const two = 2 * entrySize(SMALL[0]);
    const ranges = [log.entries(3, 5, 1000), log.entries(3, 6, two), log.entries(3, 6, two - 1)];
    expect(ranges.map((entries) => entries?.map(({ index }) => index))).toEqual([[3, 4], [3, 4], [3]]);
  });

  test.each([
    ["grows while a member needs one of its entries", 4, 2, [1, 2, 2, 3, 3, 4]],
    ["is started again once no member does", 5, 6, [-1, -1, -1, -1, 3, 4]],
  ])("%s", async (_, needed, firstIndex, terms) => {
    const { log } = await spilled();
    await log.spill(needed, 6);
    log.memory.compact(7);
    expect([log.firstIndex(), log.entries(6, 7, 1000)?.length]).toEqual([firstIndex, 1]);
    expect([1, 2, 3, 4, 5, 6].map((index) => log.term(index))).toEqual(
      terms.map((term) => (term < 0 ? TERM_COMPACTED : term)),
    );
  });

  test("that turns out to be corrupt during a write is given up with a warning, and then truncated", async () => {
    const { disk, lines, log } = await spilled();
    await (await disk.open(PATH, "r+")).write(5, Uint8Array.of(99));
    const writing = log.spill(1, 6);
    log.entries(2, 3, 1000);
    expect([await writing, lines]).toEqual([
      false,
      [["warn", CANNOT_SPILL, { path: PATH, error: "checksum mismatch at offset 0" }]],
    ]);
    await log.spill(1, 6);
    expect(log.bytes).toBe(1 + entrySize(SMALL[5]));
  });

  test("that cannot be deleted causes only a warning", async () => {
    const { disk, lines, log } = await spilled();
    disk.remove = () => Promise.reject(new Error("read-only"));
    await log.drop();
    expect(lines).toEqual([["warn", CANNOT_SPILL, { path: PATH, error: "read-only" }]]);
  });
});

test("the file is synced after every 2 MiB, so that the WAL's fsyncs never wait for much of it", async () => {
  const operations: string[] = [];
  const file = { write: async () => operations.push("write"), datasync: async () => operations.push("sync") };
  const log = new SpilledLog(new MemoryLogStorage(), { open: async () => file } as never, PATH, SILENT);
  log.memory.append(ALL);
  await log.spill(0, 21);
  expect(operations).toEqual(["write", "write", "write", "sync", "write", "write"]);
});
