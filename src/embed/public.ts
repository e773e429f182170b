/**
 * Runs etcd inside your process. `Etcd.start` starts one member, and `Etcd.cluster` starts a cluster for
 * tests. The other exports work on backups, certificates, logs and the files of stopped members.
 * @module etcd-ts/embed
 */

export {
  type Backup,
  backupOf,
  backupsIn,
  fetchBackup,
  type Identities,
  loadIdentities,
  type RestoreOptions,
  restoreSnapshot,
  type SnapshotContent,
  verifySnapshot,
  withSnapshotFile,
} from "#backup";
export {
  Certificates,
  certificatesIn,
  type Holder,
  type Identity,
  loadCertificates,
  loadIssuing,
} from "#certificates";
export {
  type AutoCompactionMode,
  ConfigError,
  DEFAULT_LISTEN_CLIENT_URL,
  DEFAULT_LISTEN_PEER_URL,
  DEFAULT_NAME,
  DEFAULT_QUOTA_BYTES,
  type Discovery,
  dataDirOf,
  defaultConfig,
  type EtcdConfig,
  type EtcdSettings,
  effectiveGates,
  FEATURE_GATES,
  featureEnabled,
  featureList,
  type InitialClusterState,
  isSecure,
  type LogFormat,
  type MemberUrl,
  type MetricsDetail,
  parseInitialCluster,
  parseMemberUrl,
  parseMemberUrls,
  requestTimeoutMs,
  type Tracing,
  type TransportSecurity,
  walDirOf,
} from "#config";
export {
  type ConsoleOptions,
  createLogger,
  JOURNAL,
  type LogSink,
  logFiles,
  type ServedConsole,
  serveConsole,
  ZapShapedLogger,
} from "#observability";
export {
  checkSnapshotHash,
  defragmentDataDir,
  hashKvOfFile,
  type MigrateOptions,
  membersOf,
  migrateDataDir,
  OfflineError,
  type OfflineOptions,
  type SnapshotStatus,
  snapshotStatus,
  v2KeysObstacle,
} from "#offline";
export { checkInitialCluster, LostDataError, RemovedError } from "#server";
export type { ClusterOptions, EtcdCluster } from "#test-cluster";
export { completeConfig, localAddressOf } from "./config.js";
export { checkBindUrls, checkConfig, emptyHostProblem } from "./config-check.js";
export { advertisedPeerUrls, advertisedUrls } from "./default-host.js";
export type { EmbedOptions } from "./embed-options.js";
export { Etcd } from "./etcd.js";
export { GO_ARCH, GO_OS } from "./start-log.js";
