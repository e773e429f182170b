// Finds the memory limit that the kernel enforces on this process. Node reads only the process's own cgroup,
// but the limit of an ancestor, such as a systemd slice or an ECS task, applies just the same.

import { readFileSync } from "node:fs";
import { dirname } from "node:path";

const V1_ROOT = "/sys/fs/cgroup/memory";
const V2_ROOT = "/sys/fs/cgroup";

/**
 * Returns the lowest limit in bytes. Without one, the result is Infinity or a number beyond any machine's
 * memory.
 * @param read returns the text of a file, or "" if there is none
 */
export function cgroupMemoryLimit(read: (path: string) => string = textOf): number {
  const cgroups = read("/proc/self/cgroup");
  const v1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(\/.*)$/m.exec(cgroups)?.[1];
  const v2 = /^0::(\/.*)$/m.exec(cgroups)?.[1];
  // A container often has its own cgroup mounted at the root. In v1, that also shows the hidden ancestors.
  const found =
    v1 === undefined
      ? ancestry(v2).flatMap((path) =>
          ["max", "high"].map((name) => read(`${V2_ROOT}${path}/memory.${name}`)),
        )
      : ancestry(v1).map(
          (path) => /^hierarchical_memory_limit (\d+)$/m.exec(read(`${V1_ROOT}${path}/memory.stat`))?.[1],
        );
  return Math.min(...[process.constrainedMemory?.(), ...found].map(Number).filter((bytes) => bytes > 0));
}

/** Returns the bytes of this process that count against the limit and cannot be reclaimed, or 0 if unknown. */
export function anonymousMemory(read: (path: string) => string = textOf): number {
  return 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(read("/proc/self/status"))?.[1] ?? 0);
}

/** Returns a cgroup's path and those of its ancestors. The root is "". */
function ancestry(path: string | undefined): string[] {
  if (path === undefined) return [];
  return path === "/" ? [""] : [path, ...ancestry(dirname(path))];
}

/** Other systems have no cgroups, and a sandbox may hide them. Neither is an error. */
function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
