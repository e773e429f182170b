// Returns memory to the system once a load is over. V8 keeps the young generation as large as the load needed
// it until the next full collection, and an idle member creates too little garbage to cause
// one.

import type { Collect } from "./node-internals.js";

const CHECK_MS = 1000;
/** V8 sizes the young generation by what was allocated in the last 5 s. */
const IDLE_CHECKS = 6;
/** An idle member uses less than this share of a CPU. */
const BUSY_SHARE = 0.05;

export function collectWhenIdle(collect: Collect): void {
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
