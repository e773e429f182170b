// The reading side of backups: it finds a restore point, and replays the archive on a full backup up to it.
// Start reading at source.ts.

export { newestArguments, type RestoredPoint } from "./database-at.js";
export {
  type Inventory,
  inventoryOf,
  lossesIn,
  type Period,
  periodsOf,
  type RunningCluster,
} from "./inventory.js";
export { type BackupReader, openBackups } from "./reader.js";
export { Replayer } from "./replayer.js";
export { temporaryDirectory } from "./scratch.js";
export { isLocation, type SourceOptions } from "./source.js";
export type { Beginning, KeyChange, ResolvedPoint, RestorePoint } from "./types.js";
