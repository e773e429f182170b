// The table of all settings of a member, with one row each: flag, type, default and help. The type and
// defaults of `EtcdConfig`, the flags and environment variables of the `etcd` command, the keys of its
// configuration file, and docs/configuration.md are all derived from these rows. The comment above a row
// documents the field of `EtcdConfig` for embedding applications.

import type { LogLevel } from "#base";
import { ALL_GATES } from "./features.js";
import { type ConfigOf, defaultsOf, type Rows } from "./row.js";

/** Whether a member starts a new cluster or joins an existing one. */
export type InitialClusterState = "new" | "existing";
/** Whether automatic compaction keeps the revisions of a period of time, or a number of revisions. */
export type AutoCompactionMode = "periodic" | "revision";
export type BackupCompression = "none" | "gzip";
/** The format of log lines: JSON, or text for people. */
export type LogFormat = "json" | "console";
/** How detailed the metrics are. `extensive` adds histograms of the gRPC calls. */
export type MetricsDetail = "basic" | "extensive";

/** The name of a member that is not given one. */
export const DEFAULT_NAME = "default";
/** The URL on which a member listens for peers by default. */
export const DEFAULT_LISTEN_PEER_URL = "http://localhost:2380";
/** The URL on which a member listens for clients by default. */
export const DEFAULT_LISTEN_CLIENT_URL = "http://localhost:2379";
/** The default size limit of the database, which is 2 GiB. */
export const DEFAULT_QUOTA_BYTES = 2 ** 31;

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const NOT_IN_FILE = { inFile: "" } as const;
const GATES = Object.keys(ALL_GATES).join(", ");
const ROTATION = '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}';

// biome-ignore format: a table, one setting a line
const MEMBER = {
  /** The name of this member. It must appear in `initialCluster` when a new cluster starts. */
  name: ["name", "string", DEFAULT_NAME, "Name of this member."],
  /** The data directory, which is created with mode 0700. "" means `<name>.etcd` in the working directory. */
  dataDir: ["data-dir", "string", "", "Data directory. If empty, NAME.etcd."],
  /** The directory of the write-ahead log (WAL). "" means `<dataDir>/member/wal`. */
  walDir: ["wal-dir", "string", "", "Directory of the write-ahead log (WAL). If empty, it is in the data directory."],
  /** How many entries are applied between two Raft snapshots. */
  snapshotCount: ["snapshot-count", "uint", 10_000, "Number of applied entries between Raft snapshots. 0 selects the default.", { zero: "default" }],
  /** How many Raft entries before a snapshot are retained for slow followers. */
  snapshotCatchupEntries: ["snapshot-catchup-entries", "uint", 5000, "Number of Raft entries retained before a snapshot, so that slow followers can catch up."],
  /** The interval between heartbeats, which is one Raft tick. */
  heartbeatIntervalMs: ["heartbeat-interval", "uint", 100, "Milliseconds between heartbeats."],
  /** The election timeout. It must be at least five heartbeat intervals, and at most 50,000. */
  electionTimeoutMs: ["election-timeout", "uint", 1000, "Milliseconds without a leader before a member starts an election. At least 5 heartbeat intervals."],
  /** Skips most of the first election timeout at startup. */
  initialElectionTickAdvance: ["initial-election-tick-advance", "bool", true, "Skips most of the first election timeout at startup."],
  /**
   * The URLs to listen on for peers, with an IP address or `localhost` as host. If the list is empty, no
   * other member can join.
   */
  listenPeerUrls: ["listen-peer-urls", "urls", [DEFAULT_LISTEN_PEER_URL], "URLs at which this member accepts connections from other members."],
  /** The URLs at which this member serves gRPC, and also HTTP unless `listenClientHttpUrls` is set. */
  listenClientUrls: ["listen-client-urls", "urls", [DEFAULT_LISTEN_CLIENT_URL], "URLs at which this member serves gRPC, and also HTTP unless --listen-client-http-urls is set."],
  /** If not empty, HTTP is served on these URLs, and `listenClientUrls` serve only gRPC. */
  listenClientHttpUrls: ["listen-client-http-urls", "urls", [], "URLs at which this member serves HTTP. If set, --listen-client-urls serve only gRPC."],
  /** How many snapshot files are retained. 0 retains all. */
  maxSnapshots: ["max-snapshots", "uint", 5, "How many Raft snapshot files are retained. 0 retains all."],
  /** How many WAL segments are retained. 0 retains all. */
  maxWals: ["max-wals", "uint", 5, "How many WAL segments are retained. 0 retains all."],
  /** The `etcd` command takes it for its memory limit if it finds no lower one. An application passes the option `memoryLimit`. */
  memoryLimitBytes: ["memory-limit-bytes", "uint", 0, "Memory limit of the process, if the member cannot detect it, as in an ECS task. A lower limit of its cgroup still applies. 0 states none.", { isOwn: true }],
  /** Locks the pages of the database in memory. */
  memoryMlock: ["memory-mlock", "bool", false, "Locks the database in memory. Needs Linux."],
  /** The database size at which writes are rejected. A negative value disables the quota. */
  quotaBackendBytes: ["quota-backend-bytes", "int", DEFAULT_QUOTA_BYTES, "Database size at which writes are rejected. 0 means 2 GiB, and a negative value disables the quota.", { zero: "shown" }],
  "--backend-bbolt-freelist-type": ["backend-bbolt-freelist-type", "string", "map", "Accepted for compatibility, but has no effect."],
  /** The maximum time between two database commits. 0 means 100 ms, or up to 1 s while little is written. */
  backendBatchIntervalMs: ["backend-batch-interval", "duration", 0, "Maximum time between database commits. 0 means 100 ms, or up to 1 s while little is written."],
  /** The number of pending operations that triggers an early database commit. */
  backendBatchLimit: ["backend-batch-limit", "int", 10_000, "Number of pending operations that triggers an early database commit. 0 means 10000.", { zero: "shown" }],
  /** Limits on the space of key prefixes, each like `/app/=500MB`. A `*` gives each segment its own limit. */
  prefixQuotas: ["prefix-quotas", "list", [], "Limits on the space of key prefixes, including history, each like `/registry/*/=500MB`. A `*` gives each segment its own limit.", { isOwn: true, allowsEmptyList: true }],
  /** The maximum number of operations in one list of a transaction. */
  maxTxnOps: ["max-txn-ops", "uint", 128, "Maximum number of operations in one list of a transaction."],
  /** The maximum size of a request, as it is encoded in the Raft log. */
  maxRequestBytes: ["max-request-bytes", "uint", 1.5 * 1024 * 1024, "Maximum request size in bytes. 0 selects the default.", { zero: "default" }],
  /** The maximum number of open HTTP/2 streams per client connection. 0 selects the default. */
  maxConcurrentStreams: ["max-concurrent-streams", "uint32", 0xffffffff, "Maximum number of open calls per client connection. Values above 131072, and 0, mean 131072."],
  /** Permanent rate limits, each like `user=backup;requests=100;bytes=2MB`. */
  clientLimits: ["client-limits", "list", [], "Limits on this member, each like `user=NAME;requests=100;bytes=2MB` (per second) or `address=IP;connections=50;watchers=1000;leases=100`. `*` matches each user or address.", { isOwn: true, allowsEmptyList: true }],
  /** Clients that ping more often than this are disconnected. */
  grpcKeepaliveMinTimeMs: ["grpc-keepalive-min-time", "duration", 5 * SECOND, "Minimum interval between a client's keepalive pings."],
  /** The interval between the server's keepalive pings to a client. 0 disables them. */
  grpcKeepaliveIntervalMs: ["grpc-keepalive-interval", "duration", 2 * HOUR, "Interval between the server's keepalive pings to clients. 0 disables them."],
  /** How long the server waits for the response to a ping. 0 disables pings. */
  grpcKeepaliveTimeoutMs: ["grpc-keepalive-timeout", "duration", 20 * SECOND, "Closes a connection that does not respond to a ping within this time. 0 disables pings."],
  /** Lets another process listen on the same ports. */
  socketReusePort: ["socket-reuse-port", "bool", false, "Sets SO_REUSEPORT on listeners. Has no effect on macOS.", { inFile: "socket-options.reuse-port" }],
  /** Sets SO_REUSEADDR on listeners, which Node always does anyway. */
  socketReuseAddress: ["socket-reuse-address", "bool", false, "Sets SO_REUSEADDR on listeners, which Node always does anyway.", { inFile: "socket-options.reuse-address" }],
  /** The read timeout of peer connections. */
  raftReadTimeoutMs: ["raft-read-timeout", "duration", 5 * SECOND, "Closes a peer connection on which nothing arrives for this long. At least 5 s.", NOT_IN_FILE],
  /** The write timeout of peer connections. */
  raftWriteTimeoutMs: ["raft-write-timeout", "duration", 5 * SECOND, "Closes a peer connection that accepts no data for this long. At least 5 s.", NOT_IN_FILE],
  /** Serves the JSON API under /v3/. */
  enableGrpcGateway: ["enable-grpc-gateway", "bool", true, "Serves the JSON API."],
  /** Feature gates by name. A gate that is not listed has its default; see `featureEnabled`. */
  featureGates: ["feature-gates", "gates", {}, `Feature gates to enable or disable, as Name=true,Name=false: ${GATES}.`],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const CLUSTERING = {
  /** The peer URLs that this member advertises. They must match its entry in `initialCluster`. */
  initialAdvertisePeerUrls: ["initial-advertise-peer-urls", "urls", [DEFAULT_LISTEN_PEER_URL], "URLs at which other members reach this one."],
  /** The members of a new cluster, as `name=url,name=url`. Repeat a name to give it several URLs. */
  initialCluster: ["initial-cluster", "string", `${DEFAULT_NAME}=${DEFAULT_LISTEN_PEER_URL}`, "Members of a new cluster, as name=url,name=url."],
  /** Use `existing` for a member that joins a running cluster. */
  initialClusterState: ["initial-cluster-state", "enum", "new" as InitialClusterState, "`new` starts a cluster, `existing` joins one. Ignored once the member has data.", { values: ["new", "existing"] }],
  /** Member and cluster IDs are derived from this token, which distinguishes clusters with the same URLs. */
  initialClusterToken: ["initial-cluster-token", "string", "etcd-cluster", "Distinguishes clusters whose members have the same URLs."],
  /** Bootstraps, joins and resizes the cluster from `initialCluster`, without `member add` or `member remove`. */
  autoJoin: ["auto-join", "bool", false, "Bootstraps the cluster, replaces members that lost their data, and follows changes of --initial-cluster.", { isOwn: true }],
  /** The client URLs that this member advertises in the member list. */
  advertiseClientUrls: ["advertise-client-urls", "urls", [DEFAULT_LISTEN_CLIENT_URL], "URLs at which clients reach this member.", { emptyIsDefault: false }],
  discovery: {
    /** The name of the new cluster at the discovery cluster. "" disables discovery. */
    token: ["discovery-token", "string", "", "Token of the new cluster at the discovery service.", { inFile: "discovery-config.token" }],
    /** The endpoints of the discovery cluster. */
    endpoints: ["discovery-endpoints", "list", [], "Endpoints of the discovery service, an etcd cluster.", { inFile: "discovery-config.client.endpoints", isFileList: true }],
    /** The timeout for one attempt to connect. */
    dialTimeoutMs: ["discovery-dial-timeout", "duration", 2 * SECOND, "Timeout for connecting to the discovery service.", { inFile: "discovery-config.client.dial-timeout" }],
    /** The timeout for one request. */
    requestTimeoutMs: ["discovery-request-timeout", "duration", 5 * SECOND, "Timeout for a request to the discovery service.", { inFile: "discovery-config.client.request-timeout" }],
    /** The interval between keepalive pings. */
    keepaliveTimeMs: ["discovery-keepalive-time", "duration", 2 * SECOND, "Interval between keepalive pings to the discovery service.", { inFile: "discovery-config.client.keepalive-time" }],
    /** The timeout for a keepalive ping. */
    keepaliveTimeoutMs: ["discovery-keepalive-timeout", "duration", 6 * SECOND, "Timeout for a keepalive ping to the discovery service.", { inFile: "discovery-config.client.keepalive-timeout" }],
    /** Connects without TLS. */
    insecureTransport: ["discovery-insecure-transport", "bool", true, "Connects to the discovery service without TLS.", { inFile: "discovery-config.client.secure.insecure-transport" }],
    /** Does not verify the discovery cluster's certificate. */
    insecureSkipTlsVerify: ["discovery-insecure-skip-tls-verify", "bool", false, "Does not verify the certificate of the discovery service.", { inFile: "discovery-config.client.secure.insecure-skip-tls-verify" }],
    /** The client certificate for the discovery cluster, or "" for none. */
    certFile: ["discovery-cert", "string", "", "Client certificate for the discovery service.", { inFile: "discovery-config.client.secure.cert" }],
    /** The key of `certFile`. */
    keyFile: ["discovery-key", "string", "", "Private key of --discovery-cert.", { inFile: "discovery-config.client.secure.key" }],
    /** The CAs with which the discovery cluster's certificates are verified. */
    caFile: ["discovery-cacert", "string", "", "CA bundle for verifying the discovery service.", { inFile: "discovery-config.client.secure.cacert" }],
    /** The user name, or `name:password`. "" disables authentication. */
    user: ["discovery-user", "string", "", "User for the discovery service, as name[:password].", { inFile: "discovery-config.client.auth.username" }],
    /** The password of `user`. */
    password: ["discovery-password", "string", "", "Password for the discovery service.", { inFile: "discovery-config.client.auth.password" }],
  },
  "--discovery-fallback": ["discovery-fallback", "enum", "exit", "Only `exit` is supported.", { values: ["exit", "proxy"], inFile: "" }],
  /** The domain whose SRV records list the members of a new cluster, or "" for none. */
  discoverySrv: ["discovery-srv", "string", "", "Domain whose DNS SRV records list the members."],
  /** A suffix for the SRV service name, or "" for none. */
  discoverySrvName: ["discovery-srv-name", "string", "", "Suffix of the SRV service name."],
  /** Rejects membership changes that could lose quorum. */
  strictReconfigCheck: ["strict-reconfig-check", "bool", true, "Rejects membership changes that could lose quorum."],
  /** Enables Raft's pre-vote phase, so that a member that cannot win does not disrupt the leader. */
  preVote: ["pre-vote", "bool", true, "Enables Raft's pre-vote phase, so that a member that cannot win an election does not disrupt the leader."],
  /** Leadership moves to the healthy voter with the highest priority. */
  leaderPriority: ["leader-priority", "int", 0, "Leadership moves to the healthy voter with the highest priority. May be negative.", { isOwn: true }],
  // These two flags are parsed together, because the mode gives the number its meaning; see
  // cli/etcd/auto-compaction.ts.
  /** Whether `autoCompactionRetention` is a time (`periodic`) or a number of revisions (`revision`). */
  autoCompactionMode: ["", "word", "periodic" as AutoCompactionMode, ""],
  /** How much history to retain, in milliseconds or revisions. 0 disables automatic compaction. */
  autoCompactionRetention: ["", "int", 0, ""],
  "--auto-compaction-retention": ["auto-compaction-retention", "string", "0", "History that automatic compaction retains: hours, a duration such as 5m, or revisions. 0 disables it.", { emptyIsDefault: true }],
  "--auto-compaction-mode": ["auto-compaction-mode", "word", "periodic", "`periodic` or `revision`.", { values: ["periodic", "revision"] }],
  "--v2-deprecation": ["v2-deprecation", "string", "", "Accepted for compatibility, but has no effect."],
  /** Starts even if the cluster has keys of the v2 API, which are then lost. */
  discardV2Keys: ["discard-v2-keys", "bool", false, "Migrates from etcd 3.4 or 3.5 even if the cluster has keys of the v2 API. Those keys are lost.", { isOwn: true }],
  /** The maximum number of learners in the cluster. */
  maxLearners: ["max-learners", "int", 1, "Maximum number of learners in the cluster."],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const BACKUPS = {
  /** The directory for scheduled backups. "" disables them, unless `backupUrl` is set. */
  backupDir: ["backup-dir", "string", "", "Existing directory for scheduled backups, which members may share. Without it, or with `none`, no backup is saved to disk.", { isOwn: true }],
  /** The S3 bucket for scheduled backups, as `s3://BUCKET/PREFIX`, instead of a directory. */
  backupUrl: ["backup-url", "string", "", "S3 bucket for scheduled backups, as `s3://BUCKET/PREFIX`. Needs the package @aws-sdk/client-s3 and the AWS environment variables.", { isOwn: true }],
  /** A backup is saved when the newest one has reached this age. */
  backupIntervalMs: ["backup-interval", "duration", HOUR, "A backup is saved when the newest one has reached this age.", { isOwn: true }],
  /** How many backups of this cluster are retained. Older ones are deleted. */
  backupKeep: ["backup-keep", "uint", 24, "Number of this cluster's backups to retain. Older ones are deleted.", { isOwn: true }],
  /** Archives every committed write between the full backups, for point-in-time recovery. */
  backupContinuous: ["backup-continuous", "bool", false, "Also archives the writes between backups, so that any point in time can be restored. Needs --backup-dir or --backup-url.", { isOwn: true }],
  /** With "gzip", backups are compressed, and their names end in `.gz`. */
  backupCompression: ["backup-compression", "enum", "none" as BackupCompression, "`gzip` compresses backups, and `none` does not.", { values: ["none", "gzip"], isOwn: true }],
  /** Public keys of age (`age1...`). If there are any, backups are encrypted to all of them. `["none"]` ends that. */
  backupRecipients: ["backup-recipients", "list", [], "Public keys of age (`age1...`) to encrypt backups to. The private key of any one of them decrypts a backup. `none` ends the encryption.", { isOwn: true }],
  /** A file with more public keys, one per line. It is read when the member starts. */
  backupRecipientsFile: ["backup-recipients-file", "string", "", "File with public keys of age to encrypt backups to, one per line. It is read at startup.", { isOwn: true }],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const SECURITY = {
  clientTls: {
    /** The server certificate. */
    certFile: ["cert-file", "string", "", "TLS server certificate for the client port.", { inFile: "client-transport-security.cert-file" }],
    /** The key of `certFile`. */
    keyFile: ["key-file", "string", "", "Private key of --cert-file.", { inFile: "client-transport-security.key-file" }],
    /** The client certificate for outgoing connections. "" means `certFile`. */
    clientCertFile: ["client-cert-file", "string", "", "Validated, but not used.", { inFile: "client-transport-security.client-cert-file" }],
    /** The key of `clientCertFile`. */
    clientKeyFile: ["client-key-file", "string", "", "Private key of --client-cert-file.", { inFile: "client-transport-security.client-key-file" }],
    /** Requires the other side to present a certificate (mTLS). */
    clientCertAuth: ["client-cert-auth", "bool", false, "Requires clients to present a certificate (mTLS).", { inFile: "client-transport-security.client-cert-auth" }],
    /** A certificate revocation list (CRL). */
    crlFile: ["client-crl-file", "string", "", "Revocation list (CRL) for client certificates.", { inFile: "ClientTLSInfo.CRLFile" }],
    /** The common names that certificates may have; empty allows all. It excludes `allowedHostnames`. */
    allowedCn: ["", "list", [], ""],
    /** The host names that certificates may have; empty allows all. */
    allowedHostnames: ["client-cert-allowed-hostname", "list", [], "Host names that client certificates may have. If empty, all are allowed.", { inFile: "client-transport-security.allowed-hostname", isFileList: true }],
    /** The CAs that must have signed the other side's certificate. Setting it enables mTLS. */
    trustedCaFile: ["trusted-ca-file", "string", "", "CA bundle for verifying client certificates. If set, clients must present one.", { inFile: "client-transport-security.trusted-ca-file" }],
    /** Generates a self-signed certificate. */
    autoTls: ["auto-tls", "bool", false, "Generates a self-signed certificate for the client port.", { inFile: "client-transport-security.auto-tls" }],
    /** Does not check that a peer's certificate matches the address that it connects from. */
    skipClientSanVerification: ["", "bool", false, ""],
  },
  peerTls: {
    certFile: ["peer-cert-file", "string", "", "TLS server certificate for the peer port.", { inFile: "peer-transport-security.cert-file" }],
    keyFile: ["peer-key-file", "string", "", "Private key of --peer-cert-file.", { inFile: "peer-transport-security.key-file" }],
    clientCertFile: ["peer-client-cert-file", "string", "", "Client certificate for connections to peers. If empty, --peer-cert-file is used.", { inFile: "peer-transport-security.client-cert-file" }],
    clientKeyFile: ["peer-client-key-file", "string", "", "Private key of --peer-client-cert-file.", { inFile: "peer-transport-security.client-key-file" }],
    clientCertAuth: ["peer-client-cert-auth", "bool", false, "Requires peers to present a certificate (mTLS).", { inFile: "peer-transport-security.client-cert-auth" }],
    trustedCaFile: ["peer-trusted-ca-file", "string", "", "CA bundle for verifying peer certificates.", { inFile: "peer-transport-security.trusted-ca-file" }],
    autoTls: ["peer-auto-tls", "bool", false, "Generates a self-signed certificate for the peer port.", { inFile: "peer-transport-security.auto-tls" }],
    crlFile: ["peer-crl-file", "string", "", "Revocation list (CRL) for peer certificates.", { inFile: "PeerTLSInfo.CRLFile" }],
    allowedCn: ["peer-cert-allowed-cn", "list", [], "Common names that peer certificates may have. If empty, all are allowed.", { inFile: "peer-transport-security.allowed-cn", isFileList: true }],
    allowedHostnames: ["peer-cert-allowed-hostname", "list", [], "Host names that peer certificates may have. If empty, all are allowed.", { inFile: "peer-transport-security.allowed-hostname", isFileList: true }],
    skipClientSanVerification: ["peer-skip-client-san-verification", "bool", false, "Does not check that a peer's certificate matches its address.", { inFile: "peer-transport-security.skip-client-san-verification" }],
  },
  /** For how many years the certificates of `autoTls` are valid. */
  selfSignedCertValidityYears: ["self-signed-cert-validity", "uint", 1, "Validity of self-signed certificates in years. 0 means 1.", { zero: "default" }],
  /** Go's names of TLS cipher suites, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256. Empty uses Node's. */
  cipherSuites: ["cipher-suites", "list", [], "TLS cipher suites, by Go's names. If empty, Node's defaults are used.", { isFileList: true }],
  /** `TLS1.2` or `TLS1.3`. "" uses Node's default. */
  tlsMinVersion: ["tls-min-version", "word", "TLS1.2" as string, "Minimum TLS version: TLS1.2 or TLS1.3.", { values: ["TLS1.2", "TLS1.3"] }],
  /** `TLS1.2` or `TLS1.3`. "" uses Node's default. */
  tlsMaxVersion: ["tls-max-version", "word", "" as string, "Maximum TLS version. If empty, there is no limit.", { values: ["TLS1.2", "TLS1.3"] }],
  /** The origins that may call the HTTP API (CORS). `*` allows all. */
  cors: ["cors", "origins", ["*"], "Origins that may call the HTTP API (CORS). * or empty allows all."],
  /** The host names that HTTP requests without TLS may use. `*` allows all. */
  hostWhitelist: ["host-whitelist", "set", ["*"], "Host names that HTTP requests without TLS may use. * or empty allows all."],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const AUTH = {
  /** `simple`, or `jwt` with options: `jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m`. */
  authToken: ["auth-token", "string", "simple", "`simple`, or `jwt` with options: jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m."],
  /** If authentication is disabled at the start, the member enables it with this password for root before it serves. */
  authRootPasswordFile: ["auth-root-password-file", "string", "", "If authentication is disabled at the start, enables it with root's password from this file, before any client is served.", { isOwn: true }],
  /** The bcrypt cost of new password hashes, from 4 to 31. */
  bcryptCost: ["bcrypt-cost", "uint", 10, "bcrypt cost of new password hashes, from 4 to 31."],
  /** How long a simple token lives after its last use. */
  authTokenTtlMs: ["auth-token-ttl", "seconds", 5 * MINUTE, "Lifetime of an unused simple token in seconds. 0 means 300.", { zero: "default" }],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const MONITORING = {
  /** Serves CPU and heap profiles under /debug/pprof/. */
  enablePprof: ["enable-pprof", "bool", false, "Serves CPU and heap profiles under /debug/pprof/."],
  /** Serves the web console under /console/. */
  enableConsole: ["enable-console", "bool", false, "Serves the web console under /console/ of the client URLs.", { isOwn: true }],
  /** `extensive` adds latency histograms for gRPC calls. */
  metrics: ["metrics", "enum", "basic" as MetricsDetail, "`extensive` adds latency histograms for gRPC calls.", { values: ["basic", "extensive"] }],
  /** Additional URLs that serve only /metrics and the health endpoints. */
  listenMetricsUrls: ["listen-metrics-urls", "urls", [], "Further URLs that serve /metrics and the health endpoints."],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const LOGGING = {
  "--logger": ["logger", "word", "zap", "Only `zap` is supported.", { values: ["zap", "capnslog"] }],
  /** `default`, `stderr`, `stdout`, or paths of files to append to. */
  logOutputs: ["log-outputs", "outputs", ["default"], "`stdout`, `stderr`, `default`, `systemd/journal` or files.", { isFileList: true }],
  /** The minimum level of the lines that are logged. */
  logLevel: ["log-level", "level", "info" as LogLevel, "debug, info, warn, error, panic or fatal."],
  /** `json`, or the human-readable `console`. */
  logFormat: ["log-format", "word", "json" as LogFormat, "`json` or `console`.", { values: ["json", "console"], emptyIsDefault: true }],
  /** Rotates the log file and the audit log as `logRotation` specifies. There may be only one log file. */
  enableLogRotation: ["enable-log-rotation", "bool", false, "Rotates the log file and the audit log. --log-outputs may name at most one file."],
  /** JSON with maxsize (MB), maxage (days), maxbackups, localtime and compress. */
  logRotation: ["log-rotation-config-json", "string", ROTATION, "Log rotation settings, with sizes in MB and ages in days."],
  /** The file to which the audit log is appended, or `stdout` or `stderr`. "" disables it. */
  auditLog: ["audit-log", "string", "", "Records writes, logins, denied calls and administrative changes in this file, or on `stdout` (also `-`) or `stderr`.", { isOwn: true }],
  /** Reads and watches that overlap these key prefixes are recorded in the audit log too. `*` means all keys. */
  auditLogReadPrefixes: ["audit-log-read-prefixes", "list", [], "Key prefixes whose reads and watches --audit-log records too. `/a/*` is the same as `/a/`, and `*` means all keys.", { isOwn: true }],
  /** Unary requests that take longer than this are logged. */
  warningUnaryRequestDurationMs: ["warning-unary-request-duration", "duration", 300, "Logs a warning for requests that take longer than this. 0 means 300ms.", { zero: "default" }],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const TRACING = {
  tracing: {
    /** Whether traces are exported. */
    enabled: ["enable-distributed-tracing", "bool", false, "Exports OpenTelemetry traces."],
    /** `host:port` of the collector. */
    address: ["distributed-tracing-address", "string", "localhost:4317", "Address of the OpenTelemetry collector.", { emptyIsDefault: true }],
    /** The service name in traces, which should be the same for all members. */
    serviceName: ["distributed-tracing-service-name", "string", "etcd", "Service name in traces, the same for all members."],
    /** Name of this member in traces. */
    instanceId: ["distributed-tracing-instance-id", "string", "", "Name of this member in traces."],
    /** How many requests per million are traced. */
    samplesPerMillion: ["distributed-tracing-sampling-rate", "int", 0, "Number of requests per million that are traced."],
  },
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const FEATURES = {
  /** Entries that take longer than this to apply are logged. */
  warningApplyDurationMs: ["warning-apply-duration", "duration", 100, "Logs a warning for entries that take longer than this to apply."],
  /** The interval between corruption checks, which compare all members' hashes. 0 disables them. */
  corruptCheckTimeMs: ["corrupt-check-time", "duration", 0, "Interval between corruption checks, which compare all members' data. 0 disables them."],
  /** The interval between comparisons of the hashes that members compute during compaction. */
  compactHashCheckTimeMs: ["compact-hash-check-time", "duration", MINUTE, "Interval between comparisons of the hashes that members compute during compaction."],
  /** How many revisions a compaction deletes per batch. */
  compactionBatchLimit: ["compaction-batch-limit", "int", 1000, "Number of revisions that a compaction deletes per batch. 0 means 1000.", { zero: "shown" }],
  /** The delay between two compaction batches. */
  compactionSleepIntervalMs: ["compaction-sleep-interval", "duration", 10, "Delay between compaction batches. 0 means 10ms.", { zero: "shown" }],
  /** The interval between progress notifications to idle watchers that requested them. */
  watchProgressNotifyIntervalMs: ["watch-progress-notify-interval", "duration", 10 * MINUTE, "Interval between progress notifications on idle watches, at least 100ms. 0 means 10m.", { zero: "shown", min: 100 }],
  /** Defragments at startup if that frees at least this many megabytes. 0 disables it. */
  bootstrapDefragThresholdMegabytes: ["bootstrap-defrag-threshold-megabytes", "uint", 0, "Defragments at startup if that frees at least this many megabytes. 0 disables it."],
  /** The interval between checks of whether a downgrade has finished. 0 disables them. */
  downgradeCheckTimeMs: ["downgrade-check-time", "duration", 5 * SECOND, "Interval between checks of whether a downgrade has finished."],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const UNSAFE = {
  /** Unsafe: starts a new one-member cluster with this member's data. */
  forceNewCluster: ["force-new-cluster", "bool", false, "Starts a new one-member cluster with this member's data. The other members must be permanently stopped. It acts once. Prefer `etcdutl recover`."],
  /** Allows `forceNewCluster` even while members of the old cluster still respond. */
  forceNewClusterBesideOthers: ["force-new-cluster-beside-others", "bool", false, "Allows --force-new-cluster even while other members respond. They exit if they reach this member at its former peer URL.", { isOwn: true }],
  /** Unsafe: disables fsync, so acknowledged writes can be lost. For tests. */
  unsafeNoFsync: ["unsafe-no-fsync", "bool", false, "Disables fsync, so acknowledged writes can be lost."],
} as const satisfies Rows;

/** The rows, grouped by the headings of --help. */
export const SETTINGS = {
  Member: MEMBER,
  Clustering: CLUSTERING,
  Backups: BACKUPS,
  Security: SECURITY,
  Auth: AUTH,
  "Profiling and Monitoring": MONITORING,
  Logging: LOGGING,
  "Distributed tracing": TRACING,
  Features: FEATURES,
  "Unsafe feature": UNSAFE,
};

/** The TLS settings of the client port or the peer port. Files are given as paths, or "" for none. */
export interface TransportSecurity extends ConfigOf<typeof SECURITY.clientTls> {}
/** How the members of a new cluster find each other through another etcd cluster. */
export interface Discovery extends ConfigOf<typeof CLUSTERING.discovery> {}
/** The export of OpenTelemetry traces, with OTLP over gRPC. */
export interface Tracing extends ConfigOf<typeof TRACING.tracing> {}

/** The complete configuration of a member. Create one with `defaultConfig()`, and change its fields. */
export interface EtcdConfig
  extends ConfigOf<typeof MEMBER>,
    ConfigOf<typeof CLUSTERING>,
    ConfigOf<typeof BACKUPS>,
    ConfigOf<typeof SECURITY>,
    ConfigOf<typeof AUTH>,
    ConfigOf<typeof MONITORING>,
    ConfigOf<typeof LOGGING>,
    ConfigOf<typeof TRACING>,
    ConfigOf<typeof FEATURES>,
    ConfigOf<typeof UNSAFE> {
  /** The TLS settings of the client port. */
  clientTls: TransportSecurity;
  /** The TLS settings of the peer port. */
  peerTls: TransportSecurity;
  /** How the members of a new cluster find each other through another etcd cluster. */
  discovery: Discovery;
  /** The export of OpenTelemetry traces, with OTLP over gRPC. */
  tracing: Tracing;
}

/**
 * Creates a configuration with etcd's defaults: a single member on localhost, on ports 2379 and 2380, with
 * its data in `default.etcd`.
 */
export function defaultConfig(): EtcdConfig {
  return Object.assign({}, ...Object.values(SETTINGS).map(defaultsOf)) as EtcdConfig;
}

/** Fills in the defaults of omitted fields. Older applications omit the settings that were added later. */
export function withDefaults(config: Partial<EtcdConfig>): Required<EtcdConfig> {
  return { ...defaultConfig(), ...config } as Required<EtcdConfig>;
}

/** Returns the effective data directory. */
export function dataDirOf(config: Pick<EtcdConfig, "name" | "dataDir">): string {
  return config.dataDir === "" ? `${config.name}.etcd` : config.dataDir;
}

/** Returns the effective WAL directory. */
export function walDirOf(config: Pick<EtcdConfig, "name" | "dataDir" | "walDir">): string {
  return config.walDir === "" ? `${dataDirOf(config)}/member/wal` : config.walDir;
}

/**
 * The server's timeout for a request. It allows for two elections, because the first may end without a
 * leader.
 */
export function requestTimeoutMs({ electionTimeoutMs }: Pick<EtcdConfig, "electionTimeoutMs">): number {
  return 5 * SECOND + 2 * electionTimeoutMs;
}

/**
 * The settings that an application passes. Fields that are omitted or undefined get their defaults, also
 * inside sections such as `clientTls`.
 */
export type EtcdSettings = {
  readonly [Name in keyof EtcdConfig]?:
    | (EtcdConfig[Name] extends TransportSecurity | Discovery | Tracing
        ? Partial<EtcdConfig[Name]>
        : EtcdConfig[Name])
    | undefined;
};
