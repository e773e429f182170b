// Runs before each test file, and records the CPU time that the file takes for times-reporter.ts.

import { existsSync, readFileSync } from "node:fs";
import { afterAll } from "vitest";

declare module "vitest" {
  interface TaskMeta {
    cpuSeconds?: number;
  }
}

const STAT = "/proc/self/stat";
const TICKS_PER_SECOND = 100;

/** Returns the CPU time of this process and, on Linux, of its children that have exited. */
function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const own = (user + system) / 1e6;
  if (!existsSync(STAT)) return own;
  // See proc_pid_stat(5). The second field is the program's name, which may contain spaces.
  const [cutime, cstime] = readFileSync(STAT, "utf8")
    .replace(/^.*\) /, "")
    .split(" ")
    .slice(13, 15);
  return own + (Number(cutime) + Number(cstime)) / TICKS_PER_SECOND;
}

const before = cpuSeconds();
// Hooks run in reverse order, so the file's own hooks have stopped its members by now. vitest requires the
// first parameter to be a destructuring pattern.
// biome-ignore lint/correctness/noEmptyPattern: see above
afterAll(({}, file) => {
  file.meta.cpuSeconds = cpuSeconds() - before;
});
