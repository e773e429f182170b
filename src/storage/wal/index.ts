// The exports of the write-ahead log (WAL), which stores Raft's entries, term and vote in etcd's file format.
// Start reading at wal.ts.

export { CommittedReader } from "./committed-reader.js";
export { metadataOfWal } from "./metadata.js";
export { HISTORY_FILE, isWalFile } from "./names.js";
export * from "./record.js";
export { validSnapshots, verifyWal } from "./scan.js";
export { Wal } from "./wal.js";
export * from "./wal-error.js";
export { SEGMENT_BYTES, type WalContents } from "./wal-start.js";
export { walkWal } from "./walk.js";
