import { expect, onTestFinished, test, vi } from "vitest";
import { anonymousMemory, cgroupMemoryLimit, socketMemory, socketQueues } from "./cgroup-limit.js";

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

test.each([
  [V2, "a.slice/etcd.service/memory.stat", "anon 5\nsock 700\nsock_throttled 1\n"],
  [V1, "memory/memory.kmem.tcp.usage_in_bytes", "700\n"],
])("the socket buffers come from the nearest cgroup (%#)", (cgroups, file, text) => {
  const files = { "/proc/self/cgroup": cgroups, [`/sys/fs/cgroup/${file}`]: text };
  expect([socketMemory((path) => files[path] ?? "")(), socketMemory(() => "")()]).toEqual([700, 0]);
});

test("the queues of a socket are found by its ports", () => {
  const row = "   1: 0100007F:094B 0100007F:C350 01 00001000:00000010 00:00000000 00000000 0 0 7\n";
  const queued = socketQueues((path) => (path.endsWith("tcp") ? row : ""));
  expect([queued({ localPort: 2379, remotePort: 50_000 }), queued({})]).toEqual([4112, 0]);
});
