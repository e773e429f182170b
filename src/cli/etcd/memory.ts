// What V8 cannot know about a member's memory: that buffers of requests are most of its garbage, and when a load is over.

import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const LOOK_MS = 1000;
/** V8 decides by what was allocated in the last 5 s how much space new objects need. */
const QUIET_LOOKS = 6;
/** Share of a processor that a member without load does not need. */
const BUSY_SHARE = 0.05;
/** By so much a small heap may grow before V8 looks for garbage. At its own pace that took up to half of the time of large writes. */
const GARBAGE_BYTES = 64e6;
const GROWTH_PERCENT_MAX = 600;
/** Full collections for which V8 keeps the shape of objects that have all died, and the optimized code that knows it. Large values cause several a
 *  second, and with V8's two the code that reads and applies requests was compiled again and again. */
const SHAPES_KEPT_FOR = 1_000_000;

/**
 * Keeps the garbage of a load in bounds, and gives memory back once it is over: V8 keeps the space for new objects as large as the load has
 * needed it, some 30 MB, until the next full collection; and a member without load makes too little garbage for one.
 */
export function watchMemory(): void {
  let before = process.cpuUsage();
  let quietLooks = 0;
  allowGarbage();
  // A thread puts the flags back while it loads. The one that commits starts when a load does, which could have ten full collections
  // until the next look.
  process.on("worker", (worker) => worker.once("message", allowGarbage));
  setInterval(() => {
    allowGarbage();
    const { user, system } = process.cpuUsage(before);
    quietLooks = user + system > BUSY_SHARE * LOOK_MS * 1000 ? 0 : quietLooks + 1;
    // V8 counts what was allocated at each collection: a short one ends the count of the load.
    if (quietLooks === 1) collect({ type: "minor" });
    else if (quietLooks === 1 + QUIET_LOOKS) collect();
    // A collection is no load, or it would lead to the next one.
    before = process.cpuUsage();
  }, LOOK_MS).unref();
}

/** Called again and again, since the flags are put back whenever a part of the program is loaded (bin/launch.js). */
function allowGarbage(): void {
  setFlagsFromString(`--retain-maps-for-n-gc=${SHAPES_KEPT_FOR}`);
  setFlagsFromString(`--heap-growing-percent=${growthPercent(getHeapStatistics().used_heap_size)}`);
}

/** By how many percent a heap may grow before the next full collection; 0 leaves that to V8, whose share is right for large heaps. */
export function growthPercent(heapBytes: number): number {
  const percent = Math.round((100 * GARBAGE_BYTES) / heapBytes);
  return percent < 100 ? 0 : Math.min(percent, GROWTH_PERCENT_MAX);
}

/**
 * A full collection takes some 20 ms. Only contexts that are made after the flag was set have the function.
 * @param options of a short one; Node 20 takes any for that
 */
export function collect(options?: { type: "minor" }): void {
  setFlagsFromString("--expose-gc");
  const gc = runInNewContext("gc") as (options?: object) => void;
  if (options === undefined) gc();
  else gc(options);
}
