// The watch subsystem, which turns applied revisions into responses on watch streams. Start reading at
// hub.ts.

export type { EventBatch } from "./events.js";
export type { History, RecordVisitor } from "./history.js";
export { WatchHub, type WatchHubOptions } from "./hub.js";
export { CATCH_UP_RECORDS, SCRATCH_BYTES_MAX } from "./limits.js";
export { NO_WATCH, type WatchId } from "./queue.js";
export { WatchStream } from "./stream.js";
export { SMALLEST_KEY, type Watcher, type WatchSpec } from "./watcher.js";
