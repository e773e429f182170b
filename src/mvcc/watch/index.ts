// The watch subsystem, which turns applied revisions into responses on watch streams. Start reading at
// hub.ts.

export type { EventBatch } from "./events.js";
export type { History } from "./history.js";
export { WatchHub } from "./hub.js";
export { CATCH_UP_RECORDS, SCRATCH_BYTES_MAX } from "./limits.js";
export { WatchStream } from "./stream.js";
export type { Watcher, WatchSpec } from "./watcher.js";
