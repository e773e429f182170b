// Tests which settings a Raft node rejects.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { type RaftConfig, ReadOnlyMode, resolveConfig } from "./config.js";
import { MemoryLogStorage } from "./memory-storage.js";
import { APPEND_THREAD, APPLY_THREAD } from "./messages.js";

function resolve(settings: Partial<RaftConfig>): RaftConfig {
  return resolveConfig({ id: 1n, storage: new MemoryLogStorage(), random: new SeededRandom(1), ...settings });
}

test.each<[string, Partial<RaftConfig>, Partial<RaftConfig>]>([
  ["cannot use none as id", { id: 0n }, { id: 1n }],
  ["cannot use local target as id", { id: APPEND_THREAD }, { id: 1n }],
  ["cannot use local target as id", { id: APPLY_THREAD }, { id: 1n }],
  ["heartbeat tick must be greater than 0", { heartbeatTicks: 0 }, { heartbeatTicks: 1 }],
  ["election tick must be greater than heartbeat tick", { electionTicks: 1 }, { electionTicks: 2 }],
  ["max inflight messages must be greater than 0", { inflightMessagesMax: 0 }, { inflightMessagesMax: 1 }],
  [
    "max inflight bytes must be >= max message size",
    { inflightBytesMax: 2 ** 20 - 1 },
    { inflightBytesMax: 2 ** 20 },
  ],
  ["max pending reads must be greater than 0", { pendingReadsMax: 0 }, { pendingReadsMax: 1 }],
  [
    "max committed bytes must be greater than 0",
    { applyingBytesMax: -1 },
    { applyingBytesMax: 0, messageBytesMax: 0 },
  ],
  ["runAheadOfStorage needs asyncStorageWrites", { runAheadOfStorage: true }, { asyncStorageWrites: true }],
  [
    "CheckQuorum must be enabled",
    { readOnlyMode: ReadOnlyMode.LeaseBased, checkQuorum: false },
    { checkQuorum: true },
  ],
])("a setting is rejected with '%s' until it is corrected", (problem, invalid, correction) => {
  expect(() => resolve(invalid)).toThrow(`invalid raft configuration: ${problem}`);
  expect(() => resolve({ ...invalid, ...correction })).not.toThrow();
});
