// Finds the limits that the kernel enforces on this process. Node reads only the process's own cgroup,
// but the limit of an ancestor, such as a systemd slice or an ECS task, applies just the same.

import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { ifReadable } from "#base";

const V1_ROOT = "/sys/fs/cgroup/memory";
const V1_CPU_ROOT = "/sys/fs/cgroup/cpu";
const V2_ROOT = "/sys/fs/cgroup";

/**
 * Returns the lowest limit in bytes. Without one, the result is Infinity or a number beyond any machine's
 * memory.
 * @param read returns the text of a file, or "" if there is none
 */
export function cgroupMemoryLimit(read: (path: string) => string = textOf): number {
  const { isV1, directories } = cgroupsOf(read);
  // In v1, a cgroup also shows the limits of its ancestors, even of hidden ones.
  const found = isV1
    ? [
        /^hierarchical_memory_limit (\d+)$/m.exec(
          directories.reduce((text, path) => text || read(`${path}/memory.stat`), ""),
        )?.[1],
      ]
    : directories.flatMap((path) => [read(`${path}/memory.max`), read(`${path}/memory.high`)]);
  return Math.min(...[process.constrainedMemory(), ...found].map(Number).filter((bytes) => bytes > 0));
}

/** Returns the lowest CPU quota of cgroup v1 in cores, or Infinity. `os.availableParallelism` knows only those of v2. */
export function cgroupV1Cores(read: (path: string) => string = textOf): number {
  const own = v1PathOf("cpu", read("/proc/self/cgroup"));
  const quotas = ancestry(own).map(
    (path) =>
      Number(read(`${V1_CPU_ROOT}${path}/cpu.cfs_quota_us`)) /
      Number(read(`${V1_CPU_ROOT}${path}/cpu.cfs_period_us`)),
  );
  return Math.min(...quotas.filter((cores) => cores > 0));
}

/** Returns the bytes of this process that count against the limit and cannot be reclaimed, or 0 if unknown. */
export function anonymousMemory(read: (path: string) => string = textOf): number {
  return 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(read("/proc/self/status"))?.[1] ?? 0);
}

/** Returns a function that reads the size of the cgroup's socket buffers. v1 counts them only if it limits them. */
export function socketMemory(read: (path: string) => string = textOf): () => number {
  const { isV1, directories } = cgroupsOf(read);
  const name = isV1 ? "memory.kmem.tcp.usage_in_bytes" : "memory.stat";
  const file = directories.map((path) => `${path}/${name}`).find((path) => read(path) !== "");
  return () => (file === undefined ? 0 : Number(/^(?:sock )?(\d+)$/m.exec(read(file))?.[1] ?? 0));
}

/** Returns a function that tells what a TCP socket has in its send and receive queues (proc_net(5)). */
export function socketQueues(
  read: (path: string) => string = textOf,
): (socket: { localPort?: number | undefined; remotePort?: number | undefined }) => number {
  const queues = new Map<string, number>();
  const table = read("/proc/self/net/tcp") + read("/proc/self/net/tcp6");
  for (const row of table.matchAll(/:(\w{4}) \w+:(\w{4}) 01 (\w+):(\w+)/g)) {
    const [local, remote, unsent, unread] = row.slice(1).map((hex) => Number.parseInt(hex, 16));
    if (unsent + unread > 0) queues.set(`${local} ${remote}`, unsent + unread);
  }
  return ({ localPort, remotePort }) => queues.get(`${localPort} ${remotePort}`) ?? 0;
}

/** Finds the process's memory cgroup and its ancestors. A container often has its own mounted at the root. */
function cgroupsOf(read: (path: string) => string): { isV1: boolean; directories: string[] } {
  const cgroups = read("/proc/self/cgroup");
  const v1 = v1PathOf("memory", cgroups);
  const isV1 = v1 !== undefined;
  const paths = ancestry(v1 ?? /^0::(\/.*)$/m.exec(cgroups)?.[1]);
  return { isV1, directories: paths.map((path) => (isV1 ? V1_ROOT : V2_ROOT) + path) };
}

/** Returns the process's cgroup in the v1 hierarchy that has this controller, from the text of /proc/self/cgroup. */
function v1PathOf(controller: "cpu" | "memory", cgroups: string): string | undefined {
  return new RegExp(String.raw`^\d+:(?:[^:\n]*,)?${controller}(?:,[^:\n]*)?:(/.*)$`, "m").exec(cgroups)?.[1];
}

/** Returns a cgroup's path and those of its ancestors. The root is "". */
function ancestry(path: string | undefined): string[] {
  if (path === undefined) return [];
  return path === "/" ? [""] : [path, ...ancestry(dirname(path))];
}

/** Other systems have no cgroups, and a sandbox may hide them. Neither is an error. */
function textOf(path: string): string {
  return ifReadable(() => readFileSync(path, "utf8")) ?? "";
}
