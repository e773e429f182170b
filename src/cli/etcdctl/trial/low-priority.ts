// Makes this process give way to the member beside it, for CPU time and for memory.

import { readdirSync, writeFileSync } from "node:fs";
import { constants, getPriority, setPriority } from "node:os";
import { errorText } from "#base";

const NICE = constants.priority.PRIORITY_BELOW_NORMAL;

export function lowerProcessPriority(say: (text: string) => void): void {
  try {
    const isLinux = process.platform === "linux";
    // On Linux each thread has its own priority, which new threads inherit.
    for (const thread of isLinux ? readdirSync("/proc/self/task").map(Number) : [0])
      if (getPriority(thread) < NICE) setPriority(thread, NICE);
    // When memory runs out, the kernel kills this process first.
    if (isLinux) writeFileSync("/proc/self/oom_score_adj", "1000");
  } catch (error) {
    say(`the trial's priority could not be lowered: ${errorText(error)}`);
  }
}
