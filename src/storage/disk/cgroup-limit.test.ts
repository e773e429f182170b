import * as fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { replaceBuiltin, systemError } from "../testkit.js";
import {
  anonymousMemory,
  cgroupMemoryLimit,
  cgroupV1Cores,
  socketMemory,
  socketQueues,
} from "./cgroup-limit.js";

const V1 = "5:cpu:/x\n4:memory:/task/etcd\n0::/\n";
const V2 = "0::/a.slice/etcd.service\n";

test.each<[string, Record<string, string>, number]>([
  ["4:cpu,cpuacct:/pod/etcd\n", { "/pod/etcd": "-1\n", "/pod": "250000\n" }, 2.5],
  ["5:cpuset:/x\n4:cpuacct,cpu:/docker/x\n", { "": "200000\n" }, 2],
  ["4:cpu:/x\n", { "/x": "-1\n" }, Number.POSITIVE_INFINITY],
  [V2, {}, Number.POSITIVE_INFINITY],
])("the CPU quota of cgroup v1 is found in %j", (cgroups, quotas, cores) => {
  const read = (path: string): string => {
    const [, directory, file] = /^\/sys\/fs\/cgroup\/cpu(.*)\/cpu\.cfs_(\w+)$/.exec(path) ?? [];
    if (file === undefined) return cgroups;
    return directory in quotas ? (file === "quota_us" ? quotas[directory] : "100000\n") : "";
  };
  expect(cgroupV1Cores(read)).toBe(cores);
});

const STAT = "cache 1\nhierarchical_memory_limit 300\n";

test.each<[string, string, Record<string, string>, number]>([
  ["a v2 parent", V2, { "a.slice/etcd.service/memory.max": "max\n", "a.slice/memory.max": "300\n" }, 300],
  ["the lowest v2 value", V2, { "a.slice/memory.max": "300\n", "a.slice/memory.high": "200\n" }, 200],
  ["a v1 ancestor", V1, { "memory/task/etcd/memory.stat": STAT }, 300],
  ["a v1 ancestor that a container hides", V1, { "memory/memory.stat": STAT }, 300],
  [
    "a v1 hierarchy with several controllers",
    "12:cpu,memory,pids:/x\n",
    { "memory/x/memory.stat": STAT },
    300,
  ],
  ["no cgroup if v1 shows no limit", V1, {}, Number.POSITIVE_INFINITY],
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

test("the send and receive queues of an IPv6 socket are added up, even if they are equally long", () => {
  const address = "00000000000000000000000001000000";
  const row = `   1: ${address}:094B ${address}:C350 01 00000010:00000010 00:00000000 00000000 0 0 7\n`;
  const queued = socketQueues((path) => (path === "/proc/self/net/tcp6" ? row : ""));
  expect(queued({ localPort: 2379, remotePort: 50_000 })).toBe(32);
});

test("the socket buffers are 0 if the cgroup does not count them", () => {
  expect(socketMemory((path) => (path === "/proc/self/cgroup" ? V2 : "anon 5\n"))()).toBe(0);
});

test.each([
  ["are read by default", { "/proc/self/status": "RssAnon:\t20 kB\n" }, 20_480],
  ["count as empty if a sandbox hides them", {}, 0],
])("the files of the system %s", (_, files: Record<string, string>, bytes) => {
  const { readFileSync } = fs;
  replaceBuiltin("node:fs", {
    readFileSync: (path: string, encoding: BufferEncoding) => {
      if (!["/proc/self/status", "/proc/self/cgroup"].includes(path)) return readFileSync(path, encoding);
      if (files[path] === undefined) throw systemError("EACCES");
      return Buffer.from(files[path]).toString(encoding);
    },
  });
  expect([anonymousMemory(), socketMemory()()]).toEqual([bytes, 0]);
});
