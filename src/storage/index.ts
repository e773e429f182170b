// The storage module contains everything that touches a member's files: the data directory and its locks, the
// WAL, Raft snapshot files, and the database. It stores bytes without interpreting them. DESIGN.md explains
// how the files relate to each other.

export * from "./backend/backend.js";
export { BboltBackend } from "./backend/bbolt-backend.js";
export type { DatabaseFile } from "./backend/database-file.js";
export { exchangeMain, exchangeSub, revisionKey } from "./backend/exchange.js";
export { openDatabaseFile } from "./backend/inspect.js";
export { databasePaths, openMemberDatabase } from "./backend/member-database.js";
export { readBundleFile } from "./backend/package-files.js";
export { type DatabaseChanges, rewriteDatabase } from "./backend/rewrite.js";
export { lowerThreadPriority } from "./backend/thread-priority.js";
export { serveRequests, startThread, WorkerHost } from "./backend/worker-host.js";
export { entriesInHead } from "./bbolt/file-head.js";
export { CorruptImageError, hasTrailer, TRAILER_BYTES } from "./bbolt/format.js";
export { REVISION_KEY } from "./bbolt/keys.js";
export { mismatchOf, readBack } from "./bbolt/read-back.js";
export { ScratchMemory } from "./bbolt/scratch-memory.js";
export { writeSnapshot } from "./bbolt/snapshot.js";
export { DataReserve } from "./data-reserve.js";
export * from "./datadir.js";
export * from "./disk/index.js";
export { KeptFile } from "./kept-file.js";
export { KeptIndex } from "./kept-index.js";
export { LeafCache } from "./leaf-cache.js";
export { takeOverLmdb } from "./legacy/take-over.js";
export { setProcessMemoryLimit } from "./memory-limit.js";
export * from "./snap/snapshotter.js";
export * from "./wal/index.js";
