// The archive holds the committed Raft entries between full backups, for --backup-continuous. Its files are
// described in docs/formats/archive.md. Start reading at catalog.ts.

export * from "./catalog.js";
export { listLocation } from "./listing.js";
export { type Base, clusterOfArchive, isEmptySegment, parseBase, type SegmentFile } from "./names.js";
export { ArchiveError, checkContinues, decodeSegment, type Segment } from "./segment.js";
