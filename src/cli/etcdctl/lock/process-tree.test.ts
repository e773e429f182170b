// Tests with a made-up /proc, and without node:ffi, which orphans stay in the tree.

import { expect, test, vi } from "vitest";
import { ProcessTree } from "./process-tree.js";

const stats = vi.hoisted(() => new Map<string, string>());
vi.mock("node:fs", async (original) => ({
  ...(await original<object>()),
  readdirSync: () => [...stats.keys()],
  readFileSync: (path: string) => stats.get(path.split("/")[2]),
}));
vi.mock("#storage", () => ({
  callLibc: () => {
    throw Object.assign(new Error("no node:ffi"), { code: "ENOSYS" });
  },
}));

const [SCRIPT, STEP, CHILD] = [1, 2, 3].map((n) => process.pid + n);

function put(pid: number, parent: number, { state = "S", startTime = 100 } = {}): void {
  stats.set(`${pid}`, `${pid} (sh) ${state} ${parent} 7 7 ${"0 ".repeat(15)}${startTime} 0`);
}

test.runIf(process.platform === "linux").each([
  ["a listed orphan stays in the tree, with its new child", {}, [STEP, CHILD]],
  ["another process with its pid is not in the tree", { startTime: 101 }, []],
  ["an orphan that has become a zombie leaves the tree", { state: "Z" }, []],
])("%s", (_, status, expected) => {
  const tree = new ProcessTree();
  const pids = () => tree.list().map(({ pid }) => pid);
  stats.clear();
  put(SCRIPT, process.pid);
  put(STEP, SCRIPT);
  expect([pids(), pids()]).toEqual(Array(2).fill([SCRIPT, STEP]));
  stats.clear();
  put(STEP, 0, status);
  put(CHILD, STEP);
  expect(pids()).toEqual(expected);
});
