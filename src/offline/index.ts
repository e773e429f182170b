// The offline module inspects and changes snapshot files and the data directory of a stopped member. It does
// the work of etcdutl, except for verifying and restoring snapshots, which the backup module does.

export { defragmentDataDir } from "./defragment.js";
export { compactedRevisionOf, metaNumber, readDatabase, revisionOf } from "./file-backend.js";
export { hashKvOfFile } from "./hash-kv.js";
export { type DatabaseContent, loadDatabase } from "./load-database.js";
export { type OfflineOptions, onceUnlocked } from "./locked-data-dir.js";
export { membershipIn, membersOf } from "./members-of.js";
export { type MigrateOptions, migrateDataDir } from "./migrate.js";
export { HashMismatchError, OfflineError } from "./offline-error.js";
export { checkSnapshotHash } from "./snapshot-hash.js";
export { type SnapshotStatus, snapshotStatus, statusOfRecords } from "./snapshot-status.js";
export { v2KeysObstacle } from "./v2-keys-obstacle.js";
