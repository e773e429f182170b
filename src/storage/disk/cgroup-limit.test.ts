import { expect, onTestFinished, test, vi } from "vitest";
import { anonymousMemory, cgroupMemoryLimit } from "./cgroup-limit.js";

const V1 = "5:cpu:/x\n4:memory:/task/etcd\n0::/\n";
const V2 = "0::/a.slice/etcd.service\n";
const STAT = "cache 1\nhierarchical_memory_limit 300\n";

test.each<[string, string, Record<string, string>, number]>([
  ["a v2 parent", V2, { "a.slice/etcd.service/memory.max": "max\n", "a.slice/memory.max": "300\n" }, 300],
  ["the lowest v2 value", V2, { "a.slice/memory.max": "300\n", "a.slice/memory.high": "200\n" }, 200],
  ["a v1 ancestor", V1, { "memory/task/etcd/memory.stat": STAT }, 300],
  ["a v1 ancestor that a container hides", V1, { "memory/memory.stat": STAT }, 300],
  ["no cgroup if none has a limit", V2, { "a.slice/memory.max": "max\n" }, Number.POSITIVE_INFINITY],
  ["no cgroup on a system without them", "", {}, Number.POSITIVE_INFINITY],
])("the memory limit comes from %s", (_, cgroups, files, bytes) => {
  const own = vi.spyOn(process, "constrainedMemory").mockReturnValue(0);
  onTestFinished(() => own.mockRestore());
  const read = (path: string): string =>
    path === "/proc/self/cgroup" ? cgroups : (files[path.replace("/sys/fs/cgroup/", "")] ?? "");
  expect(cgroupMemoryLimit(read)).toBe(bytes);
});

test("the anonymous memory leaves out mapped files, and is 0 if the kernel does not report it", () => {
  expect(anonymousMemory(() => "VmRSS:\t   30 kB\nRssAnon:\t   20 kB\nRssFile:\t   10 kB\n")).toBe(20_480);
  expect(anonymousMemory(() => "")).toBe(0);
});
