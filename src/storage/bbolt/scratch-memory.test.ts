import { expect, onTestFinished, test } from "vitest";
import { ScratchMemory } from "./scratch-memory.js";

const MIB = 1 << 20;

/** Returns the chunks that one transaction uses for allocations of one size. */
function transaction(memory: ScratchMemory, count: number, bytes: number): Uint8Array[] {
  const chunks = Array.from({ length: count }, () => {
    expect(memory.allocate(bytes) + bytes).toBeLessThanOrEqual(memory.chunk.length);
    return memory.chunk;
  });
  memory.reset();
  return chunks;
}

test.each([
  [MIB, 32],
  [2 * MIB, 16],
  [33 * MIB, 0],
])("allocations of %i bytes reuse %i chunks, also after smaller ones", (bytes, reused) => {
  const memory = new ScratchMemory();
  transaction(memory, 40, MIB);
  const before = new Set(transaction(memory, 40, bytes));
  const { discardedBytes } = ScratchMemory;
  expect(transaction(memory, 40, bytes).filter((chunk) => before.has(chunk)).length).toBe(reused);
  expect(ScratchMemory.discardedBytes - discardedBytes).toBe((40 - reused) * bytes);
});

test("under a memory limit of 256 MiB, an arena retains 4 MiB", () => {
  ScratchMemory.limitBytes = 256 * MIB;
  onTestFinished(() => {
    ScratchMemory.limitBytes = Number.POSITIVE_INFINITY;
  });
  const memory = new ScratchMemory();
  const before = new Set(transaction(memory, 20, MIB));
  expect(transaction(memory, 20, MIB).filter((chunk) => before.has(chunk)).length).toBe(4);
});
