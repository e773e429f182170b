import { expect, test } from "vitest";
import { SILENT } from "#base";
import { loadKoffi } from "#storage";
import { findTrimmer, mapLargeBuffers } from "./allocator.js";

function run(env: Record<string, string>, load = loadKoffi): unknown[] {
  const lines: unknown[] = [];
  mapLargeBuffers({ ...SILENT, info: (_, fields) => void lines.push(fields) }, env, load);
  return lines;
}

function missing(): never {
  throw new Error("Cannot find module 'koffi'\nRequire stack:");
}

test("the threshold for mapped buffers is fixed at glibc's initial value", () => {
  const calls: number[][] = [];
  const mallopt = Object.assign((...args: number[]) => calls.push(args), { async: () => {} });
  expect(run({}, () => ({ load: () => ({ func: () => mallopt }), errno: () => 0 }))).toEqual([]);
  expect(calls).toContainEqual([-3, 131_072]);
});

test("without koffi the log names the variable, unless the operator has set the threshold", () => {
  expect(run({}, missing)).toEqual([
    { error: "Cannot find module 'koffi'", remedy: expect.stringContaining("MALLOC_MMAP_THRESHOLD_=131072") },
  ]);
  expect(run({ MALLOC_MMAP_THRESHOLD_: "65536" }, missing)).toEqual([]);
  expect(run({ GLIBC_TUNABLES: "glibc.malloc.mmap_threshold=65536" }, missing)).toEqual([]);
});

test("free memory is returned with malloc_trim, if koffi is installed", () => {
  const calls: string[] = [];
  const func = (name: string) => Object.assign(() => calls.push(name), { async: () => {} });
  findTrimmer(SILENT, () => ({ load: () => ({ func }), errno: () => 0 }))?.();
  expect(calls).toEqual([expect.stringContaining("malloc_trim")]);
  expect(findTrimmer(SILENT, missing)).toBeUndefined();
});
