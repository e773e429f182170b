// Creates a memory cgroup for one process, with cgroup v1 or v2, and reads its counters. It needs root.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const EXIT_MS_MAX = 30_000;
const ROOT = "/sys/fs/cgroup";
const V1 = { limit: "memory.limit_in_bytes", events: "memory.oom_control", anonymous: "rss" };
const V2 = { limit: "memory.max", events: "memory.events", anonymous: "anon" };

export class MemoryCgroup {
  /** @param {number} limitBytes @param {string} name distinguishes the cgroups that exist at the same time */
  constructor(limitBytes, name = "test") {
    const own = readFileSync("/proc/self/cgroup", "utf8");
    const v1 = own.match(/^\d+:memory:(.*)$/m);
    this.files = v1 === null ? V2 : V1;
    // In v2, a cgroup that contains processes cannot have children with limits, so the new one is a sibling.
    const parent =
      v1 === null ? join(ROOT, dirname(own.match(/^0::(.*)$/m)[1])) : join(ROOT, "memory", v1[1]);
    this.path = join(parent, `etcd-ts-${name}-${process.pid}`);
    mkdirSync(this.path);
    if (!existsSync(join(this.path, this.files.limit))) {
      rmdirSync(this.path);
      throw new Error(`the memory controller is not enabled in ${parent}/cgroup.subtree_control`);
    }
    writeFileSync(join(this.path, this.files.limit), String(limitBytes));
    // Swap would hide an overrun.
    const noSwap = join(this.path, v1 === null ? "memory.swap.max" : "memory.swappiness");
    if (existsSync(noSwap)) writeFileSync(noSwap, "0");
  }

  /** The command prefix that runs a program inside the cgroup. */
  get enter() {
    return ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', this.path];
  }

  /** The anonymous memory, which the kernel cannot reclaim. */
  get anonymousBytes() {
    return this.counter("memory.stat", this.files.anonymous);
  }

  /** The kernel's socket buffers that count against the limit. In v1 they do not. */
  get socketBytes() {
    return this.files === V2 ? this.counter("memory.stat", "sock") : 0;
  }

  get oomKills() {
    return this.counter(this.files.events, "oom_kill");
  }

  /** Removes it with its children. It waits for their processes to exit, because a member's helper processes outlive it for a moment. */
  async remove() {
    const endMs = performance.now() + EXIT_MS_MAX;
    const children = readdirSync(this.path, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    for (const path of [...children.map(({ name }) => join(this.path, name)), this.path]) {
      while (readFileSync(join(path, "cgroup.procs"), "utf8") !== "" && performance.now() < endMs)
        await sleep(20);
      rmdirSync(path);
    }
  }

  counter(file, name) {
    return Number(readFileSync(join(this.path, file), "utf8").match(new RegExp(`^${name} (\\d+)`, "m"))[1]);
  }
}
