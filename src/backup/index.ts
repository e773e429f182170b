// The backup module saves scheduled backups to a directory or an S3 bucket, and lists, downloads, verifies
// and restores them.

export { backupsIn, parseBucketUrl } from "./backup-bucket.js";
export { type Backup, backupOf } from "./backup-files.js";
export { Backups, registerBackups } from "./backups.js";
export { fetchBackup, withSnapshotFile } from "./fetch-backup.js";
export { type RestoreOptions, restoreSnapshot } from "./restore.js";
export { type SnapshotContent, verifySnapshot } from "./verify.js";
