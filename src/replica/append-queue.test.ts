import { expect, test, vi } from "vitest";
import { Entry, EntryType, MessageType, RaftMessage } from "#proto";
import { MemoryLogStorage } from "#raft";
import { ManualClock, turns } from "#testing";
import { AppendQueue } from "./append-queue.js";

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
