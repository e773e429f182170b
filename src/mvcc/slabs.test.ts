// Tests the size classes, free lists and saved form of the slab allocator.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { Pieces } from "./keys/pieces.js";
import { offsetOf, Slabs } from "./slabs.js";

test("blocks never overlap and are reused", () => {
  const random = new SeededRandom(1);
  const memory = new Slabs();
  const blocks: { ref: number; units: number; mark: number }[] = [];
  let mark = 1;
  for (let n = 0; n < 20_000; n++) {
    if (blocks.length > 300 || (blocks.length > 0 && random.below(3) === 0)) {
      const [block] = blocks.splice(random.below(blocks.length), 1);
      const at = offsetOf(block.ref);
      const words = memory.slabOf(block.ref).f64.subarray(at, at + block.units);
      expect(words.every((word) => word === block.mark)).toBe(true);
      memory.release(block.ref, block.units);
      continue;
    }
    const units = 1 + random.below([8, 70, 3000, 70_000][random.below(40) === 0 ? 3 : random.below(3)]);
    const ref = memory.allocate(units);
    expect(ref).not.toBe(0);
    memory.slabOf(ref).f64.fill(mark, offsetOf(ref), offsetOf(ref) + units);
    blocks.push({ ref, units, mark: mark++ });
  }
  for (const { ref, units } of blocks) memory.release(ref, units);
  expect(memory.bytesUsed).toBe(0);
  const allocated = memory.slabs.reduce((sum, { units }) => sum + units * 8, 0);
  expect(allocated).toBeLessThan(200 * 1024 * 1024);
  // The first unit is never used.
  expect(memory.bytesUntouched).toBe(allocated - memory.bytesReserved - 8);
});

test("every size gets a block that is large enough and wastes at most an eighth", () => {
  for (const units of [1, 63, 64, 65, 72, 73, 127, 128, 129, 1000, 32_768, 65_535, 65_536]) {
    const memory = new Slabs();
    memory.allocate(units);
    expect(memory.bytesUsed).toBeGreaterThanOrEqual(units * 8);
    expect(memory.bytesUsed).toBeLessThanOrEqual(units * 9 + 64);
  }
});

test("a block that needs a slab of its own is counted until it is released", () => {
  const memory = new Slabs();
  const units = 3 << 20;
  const ref = memory.allocate(units);
  expect([memory.bytesUsed, memory.bytesReserved]).toEqual([units * 8, units * 8]);
  memory.release(ref, units);
  expect([memory.bytesUsed, memory.bytesReserved]).toEqual([0, 0]);
});

test.each([
  [64, 64],
  [65, 72],
  [72, 72],
  [73, 80],
  [127, 128],
  [128, 128],
  [129, 144],
])("a block of %i units takes %i", (units, rounded) => {
  const memory = new Slabs();
  memory.allocate(units);
  expect(memory.bytesUsed).toBe(rounded * 8);
});

test.each([65, 1 << 21])(
  "a released block of %i units is reused before new memory, newest first",
  (units) => {
    const memory = new Slabs();
    const refs = [memory.allocate(units), memory.allocate(units)];
    const { bytesReserved } = memory;
    for (const ref of refs) memory.release(ref, units);
    expect(memory.bytesUsed).toBe(0);
    expect([memory.allocate(units), memory.allocate(units)]).toEqual(refs.toReversed());
    expect(memory.bytesReserved).toBe(bytesReserved);
  },
);

test.each([
  ["that fills the first slab stays in it", [3840, 240, 15], [32 << 10], 0],
  ["that exceeds the first slab opens a small one", [3840, 256], [32 << 10, 256 << 10], (256 << 10) - 2048],
  ["as large as the second slab fills it", [32_768], [32 << 10, 256 << 10], 0],
  ["larger than the second slab opens a full-sized one", [65_536], [32 << 10, 32 << 20], 63 << 19],
])("a block %s", (_title, blocks, slabBytes, untouched) => {
  const memory = new Slabs();
  for (const units of blocks) memory.allocate(units);
  expect([memory.slabs.map(({ u8 }) => u8.length), memory.bytesUntouched]).toEqual([slabBytes, untouched]);
});

test("the remainder of a slab is split into free blocks", () => {
  const memory = new Slabs();
  for (const units of [3840, 256]) memory.allocate(units);
  expect([memory.allocate(240), memory.allocate(15)]).toEqual([3841, 4081]);
  expect([memory.bytesUsed, memory.bytesReserved]).toEqual([(4095 + 256) * 8, (4095 + 256) * 8]);
});

test("the earlier slabs are saved whole, and the current one as far as it is used", () => {
  const memory = new Slabs();
  const refs = [3840, 256].map((units) => memory.allocate(units));
  memory.release(refs[0], 3840);
  const saved = Array.from(memory.save(), ({ buffer, byteLength }) => buffer.slice(0, byteLength));
  const loaded = new Slabs();
  loaded.load(new Pieces(saved as ArrayBuffer[]));
  expect([loaded.slabs.map(({ units }) => units), loaded.allocate(3840)]).toEqual([[4096, 256], refs[0]]);
});

test("the allocator panics instead of opening a slab that a ref cannot address", () => {
  const memory = new Slabs();
  while (memory.slabs.length < 1024) memory.slabs.push(memory.slabs[0]);
  expect(() => memory.allocate(8192)).toThrow(
    expect.objectContaining({ message: "key index is full", fields: { slabs: 1024 } }),
  );
});
