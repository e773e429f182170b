// The testing module holds the helpers that the tests of several modules share. Only tests import it, and it
// is not published.

export * from "./audit-lines.js";
export { cases, seeds } from "./cases.js";
export { HAS_PROC, openDescriptors, testDirectory } from "./files.js";
export { ManualClock } from "./manual-clock.js";
export { MemoryBuckets } from "./memory-buckets.js";
export * from "./message-text.js";
export { freePort } from "./ports.js";
export { randomMessage } from "./random-message.js";
export { recordingLogger } from "./recording-logger.js";
export { roundsWhile } from "./rounds.js";
export * from "./scenario.js";
export { turns } from "./turns.js";
export { until } from "./until.js";
export { unusualEncoding } from "./unusual-encoding.js";
