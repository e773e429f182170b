import { expect, test } from "vitest";
import { SILENT } from "#base";
import { MessageType, RaftMessage } from "#proto";
import { recordingLogger } from "#testing";
import { DiskBacklog } from "./disk-backlog.js";
import { DATABASE_STALL_MS, QUEUED_ENTRY_BYTES, WAL_STALL_MS } from "./limits.js";

test.each([
  ["is small", 49, 10, 10, false],
  ["is being written", 50, 10, 0, true],
  ["is not being written", 50, 0, 0, false],
  ["waits for a hung WAL", 50, 2000, 10, false],
  ["waits for a hung database", 50, 10, 2000, false],
])("decides whether appends wait for a backlog that %s", (_, bytes, walMs, databaseMs, waits) => {
  const database = { bytes: 0, pendingMs: databaseMs, keepsUp: true };
  const backlog = new DiskBacklog({ bytes, pendingMs: walMs }, database, undefined as never, 100, SILENT);
  expect(backlog.isWorthWaitingFor).toBe(waits);
});

const IDLE = {
  walBytes: 0,
  walMs: 0,
  databaseBytes: 0,
  databaseMs: 0,
  keepsUp: true,
  heldBytes: 0,
  durableIndex: 5,
  lastIndex: 5,
  uncommittedBytes: 0,
};

test.each<[string, Partial<typeof IDLE>, boolean]>([
  ["takes proposals below half of the bound", { walBytes: 500, databaseBytes: 499 }, true],
  ["stops at half of the bound", { walBytes: 500, databaseBytes: 500 }, false],
  ["stops if the log that it holds is as large", { heldBytes: 1000 }, false],
  [
    "takes proposals while little is uncommitted",
    { lastIndex: 7, uncommittedBytes: 999 - 2 * QUEUED_ENTRY_BYTES },
    true,
  ],
  ["stops if much is uncommitted", { lastIndex: 7, uncommittedBytes: 1000 - 2 * QUEUED_ENTRY_BYTES }, false],
  ["waits for a slow database", { keepsUp: false, databaseMs: DATABASE_STALL_MS - 1 }, false],
  ["does not wait for a stalled database", { keepsUp: false, databaseMs: DATABASE_STALL_MS }, true],
  ["waits for a slow WAL", { keepsUp: false, durableIndex: 4, walMs: WAL_STALL_MS - 1 }, false],
  ["does not wait for a stalled WAL", { keepsUp: false, durableIndex: 4, walMs: WAL_STALL_MS }, true],
  ["waits for a stalled WAL if the quorum is not ahead", { keepsUp: false, walMs: WAL_STALL_MS }, false],
])("a leader %s", (_, changes, admits) => {
  const state = { ...IDLE, ...changes };
  const backlog = new DiskBacklog(
    { bytes: state.walBytes, pendingMs: state.walMs },
    { bytes: state.databaseBytes, pendingMs: state.databaseMs, keepsUp: state.keepsUp },
    { ...state, commitIndex: 5, last: { index: state.lastIndex, term: 1 } },
    2000,
    SILENT,
    () => state.heldBytes,
  );
  expect(backlog.admitsProposals).toBe(admits);
});

test("a follower drops appends until half of its backlog is written, and is overrun while it lacks a commit", () => {
  const wal = { bytes: 0, pendingMs: 0 };
  const logged: string[] = [];
  const logger = { ...SILENT, warn: () => logged.push("behind"), info: () => logged.push("caught up") };
  const log = { commitIndex: 5, durableIndex: 5, last: { index: 5, term: 1 }, uncommittedBytes: 0 };
  const backlog = new DiskBacklog(wal, { ...wal, keepsUp: true }, log, 100, logger);
  for (const [bytes, commit, isAdmitted, isOverrun] of [
    [99, 6, true, false],
    [100, 5, false, false],
    [100, 6, false, true],
    [50, 8, false, true],
    [50, 7, false, true],
    [49, 9, true, true],
  ] as const) {
    wal.bytes = bytes;
    const append = Object.assign(new RaftMessage(MessageType.App), { commit });
    expect([backlog.admitsAppend(append), backlog.isOverrun]).toEqual([isAdmitted, isOverrun]);
  }
  for (const applied of [7, 8, 9]) {
    backlog.onApplied(applied);
    expect(backlog.isOverrun).toBe(applied < 8);
  }
  expect(logged).toEqual(["behind", "caught up"]);
});

test("a follower logs the first commit that it misses, and that it has caught up", () => {
  const { logger, lines } = recordingLogger();
  const full = { bytes: 60, pendingMs: 0, keepsUp: true };
  const log = { commitIndex: 5, durableIndex: 5, last: { index: 5, term: 1 }, uncommittedBytes: 0 };
  const backlog = new DiskBacklog(full, full, log, 100, logger);
  backlog.admitsAppend(Object.assign(new RaftMessage(MessageType.App), { commit: 6 }));
  backlog.onApplied(6);
  expect(lines).toEqual([
    [
      "warn",
      "the disk is too far behind; this member is not ready until it has caught up",
      { "backlog-bytes": 120 },
    ],
    ["info", "the disk has caught up; this member is ready again"],
  ]);
});
