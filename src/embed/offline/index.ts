// Operations on the files of a stopped member, for etcdutl.

export { defragmentDataDir } from "./defragment.js";
export { hashKvOfFile } from "./hash-kv.js";
export type { OfflineOptions } from "./locked-data-dir.js";
export { membersOf } from "./members-of.js";
export { type MigrateOptions, migrateDataDir } from "./migrate.js";
export { OfflineError } from "./offline-error.js";
export { type RestoreOptions, restoreSnapshot } from "./restore.js";
export { checkSnapshotHash } from "./snapshot-hash.js";
export { type SnapshotStatus, snapshotStatus } from "./snapshot-status.js";
export { v2KeysObstacle } from "./v2-keys-obstacle.js";
export { type SnapshotContent, verifySnapshot } from "./verify.js";
