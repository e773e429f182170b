// Returns memory to the system once a load is over. V8 keeps the young generation as large as the load needed
// it, about 30 MB, until the next full collection, and an idle member creates too little garbage to cause one.
//
// This needs the V8 flag `--expose-gc`, which bin/launch.js sets at startup. Without it the member only keeps
// that memory.

import { runInNewContext } from "node:vm";

const CHECK_MS = 1000;
/** V8 sizes the young generation by what was allocated in the last 5 s. */
const IDLE_CHECKS = 6;
/** An idle member uses less than this share of a CPU. */
const BUSY_SHARE = 0.05;

/** V8's `gc`. A full collection takes about 20 ms. Node 20 takes any argument to mean a minor one. */
type Collect = (options?: { type: "minor" }) => void;

/** @param collect undefined if V8 does not expose its collector */
export function collectWhenIdle(collect: Collect | undefined = exposedCollector()): void {
  if (collect === undefined) return;
  let before = process.cpuUsage();
  let idleChecks = 0;
  setInterval(() => {
    const { user, system } = process.cpuUsage(before);
    idleChecks = user + system > BUSY_SHARE * CHECK_MS * 1000 ? 0 : idleChecks + 1;
    // V8 samples the allocation rate at each collection, so a minor one closes the sample of the load.
    if (idleChecks === 1) collect({ type: "minor" });
    else if (idleChecks === 1 + IDLE_CHECKS) collect();
    // The collection itself must not count as load, or it would lead to the next one.
    before = process.cpuUsage();
  }, CHECK_MS).unref();
}

/** Only contexts that are created after the flag was set have the function. */
function exposedCollector(): Collect | undefined {
  return runInNewContext("globalThis.gc") as Collect | undefined;
}
