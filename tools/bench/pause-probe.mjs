// Is loaded into a member with `node --import`, and appends each pause of its event loop to the file that its URL
// names: the time of its end, its length, and the CPU time of the main thread in it, all in milliseconds.

import { appendFile, readFileSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

const INTERVAL_MS = 5;
const file = new URL(import.meta.url).searchParams.get("file");
const cpuMs = () => Number.parseInt(readFileSync("/proc/thread-self/schedstat", "latin1"), 10) / 1e6;

if (isMainThread) {
  let last = { ms: performance.now(), cpuMs: cpuMs() };
  setInterval(() => {
    const now = { ms: performance.now(), cpuMs: cpuMs() };
    if (now.ms - last.ms > 2 * INTERVAL_MS)
      appendFile(file, `${Date.now()} ${now.ms - last.ms} ${now.cpuMs - last.cpuMs}\n`, (error) => {
        if (error) throw error;
      });
    last = now;
  }, INTERVAL_MS).unref();
}
