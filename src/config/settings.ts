// Every setting of a member, a row each: flag, type, default, help. The comment above a row is for programs, which see it at the field of
// `EtcdConfig`. From these rows come the configuration's type and defaults, the flags of the `etcd` command, its variables, the keys of
// its file, and docs/configuration.md.

import type { LogLevel } from "#base";
import { FEATURE_GATES } from "./features.js";
import { type ConfigOf, defaultsOf, type Rows } from "./row.js";

export type InitialClusterState = "new" | "existing";
export type AutoCompactionMode = "periodic" | "revision";
export type LogFormat = "json" | "console";
export type MetricsDetail = "basic" | "extensive";

export const DEFAULT_NAME = "default";
export const DEFAULT_LISTEN_PEER_URL = "http://localhost:2380";
export const DEFAULT_LISTEN_CLIENT_URL = "http://localhost:2379";
export const DEFAULT_QUOTA_BYTES = 2 ** 31;

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const NOT_IN_FILE = { inFile: "" } as const;
const GATES = Object.keys(FEATURE_GATES).join(", ");
const ROTATION = '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}';

// biome-ignore format: a table, one setting a line
const MEMBER = {
  /** Human-readable name of this member; must appear in `initialCluster` when a new cluster starts. */
  name: ["name", "string", DEFAULT_NAME, "Name of this member."],
  /** Directory for everything the member keeps; created with mode 0700. Empty: `<name>.etcd` in the working directory. */
  dataDir: ["data-dir", "string", "", "Data directory. Empty: NAME.etcd."],
  /** Directory of the write-ahead log, if not `<dataDir>/member/wal`. Empty: there. */
  walDir: ["wal-dir", "string", "", "Directory of the write-ahead log. Empty: in the data directory."],
  /** Raft entries applied between two snapshots of the raft state. */
  snapshotCount: ["snapshot-count", "uint", 10_000, "Entries applied between raft snapshots. 0: the default.", { zero: "default" }],
  /** Raft entries kept behind a snapshot for followers that lag. */
  snapshotCatchupEntries: ["snapshot-catchup-entries", "uint", 5000, "Log entries kept behind a snapshot, for members that lag."],
  /** One raft tick. */
  heartbeatIntervalMs: ["heartbeat-interval", "uint", 100, "Milliseconds between heartbeats."],
  /** At least five times the heartbeat and below 50 000. */
  electionTimeoutMs: ["election-timeout", "uint", 1000, "Milliseconds without a leader before an election. At least 5 heartbeats."],
  /** Skip most of the first election timeout at start. */
  initialElectionTickAdvance: ["initial-election-tick-advance", "bool", true, "Skips most of the first election timeout."],
  /** URLs (http or unix) for peers, with an IP address or `localhost` as host. Empty: a cluster of one that no other member can join. */
  listenPeerUrls: ["listen-peer-urls", "urls", [DEFAULT_LISTEN_PEER_URL], "URLs that serve other members."],
  /** URLs on which clients are served: gRPC and, unless `listenClientHttpUrls` is set, HTTP. Hosts as above. */
  listenClientUrls: ["listen-client-urls", "urls", [DEFAULT_LISTEN_CLIENT_URL], "URLs that serve clients: gRPC, and HTTP unless --listen-client-http-urls is set."],
  /** When not empty, HTTP moves here and `listenClientUrls` serve gRPC alone. */
  listenClientHttpUrls: ["listen-client-http-urls", "urls", [], "URLs that serve HTTP. --listen-client-urls then serve gRPC only."],
  /** Old snapshot files kept; 0 keeps all. */
  maxSnapshots: ["max-snapshots", "uint", 5, "Snapshot files kept. 0: all."],
  /** Old log segments kept; 0 keeps all. */
  maxWals: ["max-wals", "uint", 5, "Files of the write-ahead log kept. 0: all."],
  /** Keeps the pages of the backend in memory. */
  memoryMlock: ["memory-mlock", "bool", false, "Locks the database in memory. Needs Linux and the package koffi."],
  /** Size of the backend at which writes are refused; negative: no limit. */
  quotaBackendBytes: ["quota-backend-bytes", "int", DEFAULT_QUOTA_BYTES, "Database size at which writes are refused. 0: 2 GiB. Negative: no limit.", { zero: "shown" }],
  "--backend-bbolt-freelist-type": ["backend-bbolt-freelist-type", "string", "map", "Accepted without effect."],
  /** Longest time between two commits of the backend; 0: 100 ms, up to a second while little is pending. */
  backendBatchIntervalMs: ["backend-batch-interval", "duration", 0, "Longest time between database commits. 0: 100 ms, up to 1 s while little is written."],
  /** Operations that force a commit of the backend earlier. */
  backendBatchLimit: ["backend-batch-limit", "int", 10_000, "Operations that force an earlier commit. 0: 10000.", { zero: "shown" }],
  /** Operations allowed in one list of a transaction. */
  maxTxnOps: ["max-txn-ops", "uint", 128, "Operations allowed in one list of a transaction."],
  /** Largest request taken into the log, as encoded there. */
  maxRequestBytes: ["max-request-bytes", "uint", 1.5 * 1024 * 1024, "Largest request, in bytes. 0: the default.", { zero: "default" }],
  /** HTTP/2 streams one client connection may have open; 0: the default. */
  maxConcurrentStreams: ["max-concurrent-streams", "uint32", 0xffffffff, "Calls that a client connection may have open. 0: the default."],
  /** Permanent rate limits, each like `user=backup;requests=100;bytes=2MB`. */
  clientLimits: ["client-limits", "list", [], "Rate limits on this member, each like `user=NAME;requests=100;bytes=2MB` or `address=IP;...`, per second. `*` matches each user or address.", { isNew: true }],
  /** Clients that ping more often than this are sent away. */
  grpcKeepaliveMinTimeMs: ["grpc-keepalive-min-time", "duration", 5 * SECOND, "Shortest interval allowed between a client's pings."],
  /** Pause between the server's own pings of a client; 0 sends none. */
  grpcKeepaliveIntervalMs: ["grpc-keepalive-interval", "duration", 2 * HOUR, "Interval of the server's pings to clients. 0: none."],
  /** How long a ping may stay unanswered; 0 sends none. */
  grpcKeepaliveTimeoutMs: ["grpc-keepalive-timeout", "duration", 20 * SECOND, "Closes a connection whose ping is unanswered for this long. 0: no pings."],
  /** Let another process listen on the same ports. Needs Node 22.12, 23.1 or later. */
  socketReusePort: ["socket-reuse-port", "bool", false, "Sets SO_REUSEPORT on listeners. Without effect on macOS and before Node 22.12 and 23.1.", { inFile: "socket-options.reuse-port" }],
  /** Set SO_REUSEADDR on listeners. Node always does. */
  socketReuseAddress: ["socket-reuse-address", "bool", false, "Sets SO_REUSEADDR on listeners. Node always does.", { inFile: "socket-options.reuse-address" }],
  /** How long a connection between members may deliver no bytes. */
  raftReadTimeoutMs: ["raft-read-timeout", "duration", 5 * SECOND, "Closes a member's connection that delivers nothing for this long. At least 5 s.", NOT_IN_FILE],
  /** How long a connection between members may take no bytes. */
  raftWriteTimeoutMs: ["raft-write-timeout", "duration", 5 * SECOND, "Closes a member's connection that accepts nothing for this long. At least 5 s.", NOT_IN_FILE],
  /** Serve the JSON form of the API under /v3/. */
  enableGrpcGateway: ["enable-grpc-gateway", "bool", true, "Serves the JSON API."],
  /** Feature gates by name; a gate that is not named has its default (`featureEnabled`). */
  featureGates: ["feature-gates", "gates", {}, `Features to switch, as Name=true,Name=false: ${GATES}.`],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const CLUSTERING = {
  /** URLs told to the other members; must equal this member's entry in `initialCluster`. */
  initialAdvertisePeerUrls: ["initial-advertise-peer-urls", "urls", [DEFAULT_LISTEN_PEER_URL], "URLs at which other members reach this one."],
  /** `name=url,name=url`; a name that appears again adds a URL. */
  initialCluster: ["initial-cluster", "string", `${DEFAULT_NAME}=${DEFAULT_LISTEN_PEER_URL}`, "Members of a new cluster, as name=url,name=url."],
  /** `existing` for a member that joins a cluster that runs. */
  initialClusterState: ["initial-cluster-state", "enum", "new" as InitialClusterState, "`new` starts a cluster, `existing` joins one. Without effect once there is data.", { values: ["new", "existing"] }],
  /** Mixed into member and cluster ids, so that clusters with equal URLs do not take each other for the same. */
  initialClusterToken: ["initial-cluster-token", "string", "etcd-cluster", "Distinguishes clusters whose members have the same URLs."],
  /** URLs told to clients through the member list. */
  advertiseClientUrls: ["advertise-client-urls", "urls", [DEFAULT_LISTEN_CLIENT_URL], "URLs at which clients reach this member.", { emptyIsDefault: false }],
  discovery: {
    /** Names the new cluster at the discovery cluster; "": no discovery. */
    token: ["discovery-token", "string", "", "Token of the new cluster at the discovery service.", { inFile: "discovery-config.token" }],
    /** Endpoints of the cluster that introduces the members. */
    endpoints: ["discovery-endpoints", "list", [], "Endpoints of the discovery service, an etcd cluster.", { inFile: "discovery-config.client.endpoints", isFileList: true }],
    /** Time for one attempt to connect. */
    dialTimeoutMs: ["discovery-dial-timeout", "duration", 2 * SECOND, "Time limit of a connection attempt.", { inFile: "discovery-config.client.dial-timeout" }],
    /** Time for one request. */
    requestTimeoutMs: ["discovery-request-timeout", "duration", 5 * SECOND, "Time limit of a request.", { inFile: "discovery-config.client.request-timeout" }],
    /** Pause between two pings. */
    keepaliveTimeMs: ["discovery-keepalive-time", "duration", 2 * SECOND, "Interval of pings.", { inFile: "discovery-config.client.keepalive-time" }],
    /** Time for the answer to a ping. */
    keepaliveTimeoutMs: ["discovery-keepalive-timeout", "duration", 6 * SECOND, "Time limit of a ping.", { inFile: "discovery-config.client.keepalive-timeout" }],
    /** Connects without TLS. */
    insecureTransport: ["discovery-insecure-transport", "bool", true, "Connects without TLS.", { inFile: "discovery-config.client.secure.insecure-transport" }],
    /** Accepts any certificate. */
    insecureSkipTlsVerify: ["discovery-insecure-skip-tls-verify", "bool", false, "Accepts any certificate.", { inFile: "discovery-config.client.secure.insecure-skip-tls-verify" }],
    /** Certificate shown to the discovery cluster; "": none. */
    certFile: ["discovery-cert", "string", "", "Client certificate.", { inFile: "discovery-config.client.secure.cert" }],
    /** The key of `certFile`. */
    keyFile: ["discovery-key", "string", "", "Key of the client certificate.", { inFile: "discovery-config.client.secure.key" }],
    /** Authorities of the servers' certificates. */
    caFile: ["discovery-cacert", "string", "", "Authorities of the servers' certificates.", { inFile: "discovery-config.client.secure.cacert" }],
    /** User name, also as `name:password`; "": none. */
    user: ["discovery-user", "string", "", "User, as name[:password].", { inFile: "discovery-config.client.auth.username" }],
    /** The password of `user`. */
    password: ["discovery-password", "string", "", "Password.", { inFile: "discovery-config.client.auth.password" }],
  },
  "--discovery-fallback": ["discovery-fallback", "enum", "exit", "Only `exit` is supported.", { values: ["exit", "proxy"], inFile: "" }],
  /** Domain whose SRV records name the members of a new cluster; "": none. */
  discoverySrv: ["discovery-srv", "string", "", "Domain whose SRV records name the members."],
  /** Suffix of the SRV service name; "": none. */
  discoverySrvName: ["discovery-srv-name", "string", "", "Suffix of the SRV service name."],
  /** Refuse membership changes that would risk the quorum. */
  strictReconfigCheck: ["strict-reconfig-check", "bool", true, "Refuses member changes that would risk the quorum."],
  /** Ask the other members before an election is started. */
  preVote: ["pre-vote", "bool", true, "Asks the other members before starting an election."],
  /** Leadership moves to the healthy voter with the highest priority. */
  leaderPriority: ["leader-priority", "int", 0, "Leadership moves to the healthy voter with the highest priority. May be negative.", { isNew: true }],
  // Two flags are read together, because the mode gives the number its meaning: see cli/etcd/auto-compaction.ts.
  /** How `autoCompactionRetention` counts: `periodic` by time, `revision` by revisions. */
  autoCompactionMode: ["", "word", "periodic" as AutoCompactionMode, ""],
  /** Mode periodic: history kept, in milliseconds. Mode revision: revisions kept. 0: no automatic compaction. */
  autoCompactionRetention: ["", "int", 0, ""],
  "--auto-compaction-retention": ["auto-compaction-retention", "string", "0", "History that automatic compaction keeps: hours, a duration such as 5m, or revisions. 0: no compaction.", { emptyIsDefault: true }],
  "--auto-compaction-mode": ["auto-compaction-mode", "word", "periodic", "`periodic` or `revision`.", { values: ["periodic", "revision"] }],
  "--v2-deprecation": ["v2-deprecation", "string", "", "Accepted without effect."],
  /** Run although the cluster has keys of the v2 API, which are then lost. */
  discardV2Keys: ["discard-v2-keys", "bool", false, "Takes over from etcd 3.4 or 3.5 although the cluster has keys of the v2 API. Those keys are lost.", { isNew: true }],
  /** Learners allowed in the cluster at once. */
  maxLearners: ["max-learners", "int", 1, "Learners allowed at once."],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const BACKUPS = {
  /** Folder for scheduled backups; "": none are made. */
  backupDir: ["backup-dir", "string", "", "Existing folder for scheduled backups. Members may share one. Empty: no backups.", { isNew: true }],
  /** Bucket for scheduled backups instead of a folder. */
  backupUrl: ["backup-url", "string", "", "S3 bucket for them instead: `s3://BUCKET/PREFIX`. Needs the package @aws-sdk/client-s3 and AWS's variables.", { isNew: true }],
  /** Age of the newest backup at which the next one is saved. */
  backupIntervalMs: ["backup-interval", "duration", HOUR, "Age of the newest backup at which the next is saved.", { isNew: true }],
  /** Backups kept in the folder; older ones are deleted. */
  backupKeep: ["backup-keep", "uint", 24, "Backups kept of this cluster. Older ones are deleted.", { isNew: true }],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const SECURITY = {
  clientTls: {
    /** Certificate and key that the server shows. */
    certFile: ["cert-file", "string", "", "Server certificate for clients.", { inFile: "client-transport-security.cert-file" }],
    /** The key of `certFile`. */
    keyFile: ["key-file", "string", "", "Key of that certificate.", { inFile: "client-transport-security.key-file" }],
    /** Certificate and key that the server shows when it connects to others; "": the two above. */
    clientCertFile: ["client-cert-file", "string", "", "Checked but not used.", { inFile: "client-transport-security.client-cert-file" }],
    /** The key of `clientCertFile`. */
    clientKeyFile: ["client-key-file", "string", "", "Key of that certificate.", { inFile: "client-transport-security.client-key-file" }],
    /** The other side must show a certificate. */
    clientCertAuth: ["client-cert-auth", "bool", false, "Clients must show a certificate.", { inFile: "client-transport-security.client-cert-auth" }],
    /** Revoked certificates. */
    crlFile: ["client-crl-file", "string", "", "Revoked client certificates.", NOT_IN_FILE],
    /** Common names accepted in certificates; empty: all. Excludes `allowedHostnames`. */
    allowedCn: ["", "list", [], ""],
    /** Host names accepted in certificates; empty: all. */
    allowedHostnames: ["client-cert-allowed-hostname", "list", [], "Host names accepted in clients' certificates. Empty: all.", { inFile: "client-transport-security.allowed-hostname", isFileList: true }],
    /** Authorities that the other side's certificate must come from. If set, the other side must have a certificate. */
    trustedCaFile: ["trusted-ca-file", "string", "", "Authorities of clients' certificates. If set, clients must show one.", { inFile: "client-transport-security.trusted-ca-file" }],
    /** Makes a certificate that is signed by itself. */
    autoTls: ["auto-tls", "bool", false, "Makes a self-signed server certificate for clients.", { inFile: "client-transport-security.auto-tls" }],
    /** Does not compare the names in a member's certificate with the address that it comes from. */
    skipClientSanVerification: ["", "bool", false, ""],
  },
  peerTls: {
    certFile: ["peer-cert-file", "string", "", "Server certificate for other members.", { inFile: "peer-transport-security.cert-file" }],
    keyFile: ["peer-key-file", "string", "", "Key of that certificate.", { inFile: "peer-transport-security.key-file" }],
    clientCertFile: ["peer-client-cert-file", "string", "", "Certificate for connections to other members. Empty: --peer-cert-file.", { inFile: "peer-transport-security.client-cert-file" }],
    clientKeyFile: ["peer-client-key-file", "string", "", "Key of that certificate.", { inFile: "peer-transport-security.client-key-file" }],
    clientCertAuth: ["peer-client-cert-auth", "bool", false, "Other members must show a certificate.", { inFile: "peer-transport-security.client-cert-auth" }],
    trustedCaFile: ["peer-trusted-ca-file", "string", "", "Authorities of members' certificates.", { inFile: "peer-transport-security.trusted-ca-file" }],
    autoTls: ["peer-auto-tls", "bool", false, "Makes a self-signed certificate for other members.", { inFile: "peer-transport-security.auto-tls" }],
    crlFile: ["peer-crl-file", "string", "", "Revoked member certificates.", NOT_IN_FILE],
    allowedCn: ["peer-cert-allowed-cn", "list", [], "Common names accepted in members' certificates. Empty: all.", { inFile: "peer-transport-security.allowed-cn", isFileList: true }],
    allowedHostnames: ["peer-cert-allowed-hostname", "list", [], "Host names accepted in members' certificates. Empty: all.", { inFile: "peer-transport-security.allowed-hostname", isFileList: true }],
    skipClientSanVerification: ["peer-skip-client-san-verification", "bool", false, "Does not compare a member's certificate with its address.", { inFile: "peer-transport-security.skip-client-san-verification" }],
  },
  /** Years that certificates made by `autoTls` are valid. */
  selfSignedCertValidityYears: ["self-signed-cert-validity", "uint", 1, "Validity of self-signed certificates, in years. 0: 1.", { zero: "default" }],
  /** Names of Go, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256; empty: Node's choice. */
  cipherSuites: ["cipher-suites", "list", [], "TLS cipher suites, by Go's names. Empty: Node's defaults.", { isFileList: true }],
  /** `TLS1.2` or `TLS1.3`; "": the runtime's. */
  tlsMinVersion: ["tls-min-version", "word", "TLS1.2" as string, "Oldest TLS version: TLS1.2 or TLS1.3.", { values: ["TLS1.2", "TLS1.3"] }],
  /** `TLS1.2` or `TLS1.3`; "": the runtime's. */
  tlsMaxVersion: ["tls-max-version", "word", "" as string, "Newest TLS version. Empty: no limit.", { values: ["TLS1.2", "TLS1.3"] }],
  /** Origins allowed to call the HTTP API; `*` allows all. */
  cors: ["cors", "origins", ["*"], "Origins that may call the HTTP API. * or empty: all."],
  /** Host names accepted in HTTP requests; `*` accepts all. */
  hostWhitelist: ["host-whitelist", "set", ["*"], "Host names accepted in HTTP requests without TLS. * or empty: all."],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const AUTH = {
  /** `simple`, or `jwt` with options: `jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m`. */
  authToken: ["auth-token", "string", "simple", "`simple`, or `jwt` with options: jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m."],
  /** Cost of the hashes of new passwords, 4 to 31. */
  bcryptCost: ["bcrypt-cost", "uint", 10, "Cost of new password hashes, 4 to 31."],
  /** How long a simple token lives after its last use. */
  authTokenTtlMs: ["auth-token-ttl", "seconds", 5 * MINUTE, "Lifetime of an unused simple token, in seconds. 0: 300.", { zero: "default" }],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const MONITORING = {
  /** Serve profiles under /debug/pprof/. */
  enablePprof: ["enable-pprof", "bool", false, "Serves profiles under /debug/pprof/."],
  /** Serve the console under /console/. */
  enableConsole: ["enable-console", "bool", false, "Serves the web console under /console/ of the client URLs.", { isNew: true }],
  /** `extensive` adds histograms of the calls. */
  metrics: ["metrics", "enum", "basic" as MetricsDetail, "`extensive` adds histograms of calls.", { values: ["basic", "extensive"] }],
  /** Extra listeners that serve /metrics and the health endpoints only. */
  listenMetricsUrls: ["listen-metrics-urls", "urls", [], "More URLs for /metrics and the health endpoints."],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const LOGGING = {
  "--logger": ["logger", "word", "zap", "Only `zap` is supported.", { values: ["zap", "capnslog"] }],
  /** `default`, `stderr`, `stdout`, or paths of files to append to. */
  logOutputs: ["log-outputs", "outputs", ["default"], "`stdout`, `stderr`, `default`, `systemd/journal` or files.", { isFileList: true }],
  /** The least important lines that are logged. */
  logLevel: ["log-level", "level", "info" as LogLevel, "debug, info, warn, error, panic or fatal."],
  /** `json`, or `console` for people. */
  logFormat: ["log-format", "word", "json" as LogFormat, "`json` or `console`.", { values: ["json", "console"], emptyIsDefault: true }],
  /** Rotates the one log file, as `logRotation` says. */
  enableLogRotation: ["enable-log-rotation", "bool", false, "Rotates the log file. Needs exactly one in --log-outputs."],
  /** JSON with maxsize (MB), maxage (days), maxbackups, localtime and compress. */
  logRotation: ["log-rotation-config-json", "string", ROTATION, "Rotation of the log file: sizes in MB, ages in days."],
  /** Log a unary request that takes longer. */
  warningUnaryRequestDurationMs: ["warning-unary-request-duration", "duration", 300, "Logs a request that takes longer. 0: 300ms.", { zero: "default" }],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const TRACING = {
  tracing: {
    /** Whether traces are exported. */
    enabled: ["enable-distributed-tracing", "bool", false, "Exports OpenTelemetry traces."],
    /** `host:port` of the collector. */
    address: ["distributed-tracing-address", "string", "localhost:4317", "Address of the collector.", { emptyIsDefault: true }],
    /** Name of the service in traces. The same for all members. */
    serviceName: ["distributed-tracing-service-name", "string", "etcd", "Service name in traces, the same for all members."],
    /** Name of this member in traces. */
    instanceId: ["distributed-tracing-instance-id", "string", "", "Name of this member in traces."],
    /** Requests of a million that are traced. */
    samplesPerMillion: ["distributed-tracing-sampling-rate", "int", 0, "Traced requests per million."],
  },
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const FEATURES = {
  /** Log an apply that takes longer. */
  warningApplyDurationMs: ["warning-apply-duration", "duration", 100, "Logs an entry that takes longer to apply."],
  /** Pause between two checks of all members' hashes; 0: none. */
  corruptCheckTimeMs: ["corrupt-check-time", "duration", 0, "Interval of comparing all members' data. 0: never."],
  /** Pause between two comparisons of the hashes that members compute at compactions. */
  compactHashCheckTimeMs: ["compact-hash-check-time", "duration", MINUTE, "Interval of comparing the hashes that compactions compute."],
  /** Revisions deleted by a compaction in one go. */
  compactionBatchLimit: ["compaction-batch-limit", "int", 1000, "Revisions that a compaction removes at once. 0: 1000.", { zero: "shown" }],
  /** Pause between two such batches. */
  compactionSleepIntervalMs: ["compaction-sleep-interval", "duration", 10, "Pause between such batches. 0: 10ms.", { zero: "shown" }],
  /** Pause between two progress notices to an idle watcher that asked for them. */
  watchProgressNotifyIntervalMs: ["watch-progress-notify-interval", "duration", 10 * MINUTE, "Interval of progress reports on idle watches. 0: 10m. At least 100ms.", { zero: "shown", min: 100 }],
  /** Defragment at start when this much can be reclaimed; 0: never. */
  bootstrapDefragThresholdMegabytes: ["bootstrap-defrag-threshold-megabytes", "uint", 0, "Free megabytes from which a start defragments. 0: never."],
  /** Pause between two looks at whether a downgrade has finished; 0: none. */
  downgradeCheckTimeMs: ["downgrade-check-time", "duration", 5 * SECOND, "Interval of checking whether a downgrade has finished."],
} as const satisfies Rows;

// biome-ignore format: a table, one setting a line
const UNSAFE = {
  /** Start over as a cluster of one, keeping the data. Unsafe. */
  forceNewCluster: ["force-new-cluster", "bool", false, "Starts a cluster of one with this member's data. The other members must be gone."],
  /** Force a new cluster although members of the old one still answer. */
  forceNewClusterBesideOthers: ["force-new-cluster-beside-others", "bool", false, "Allows --force-new-cluster while other members answer. Two clusters then have the same data.", { isNew: true }],
  /** Never fsync. Unsafe: acknowledged writes can be lost. For tests. */
  unsafeNoFsync: ["unsafe-no-fsync", "bool", false, "Does not sync files: acknowledged writes can be lost."],
} as const satisfies Rows;

/** The rows by the headings of the help. */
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

/** Certificates and rules of the listeners for clients, or of those for other members. Files are paths; "": none. */
export interface TransportSecurity extends ConfigOf<typeof SECURITY.clientTls> {}
/** How a new cluster finds its members through another etcd cluster. */
export interface Discovery extends ConfigOf<typeof CLUSTERING.discovery> {}
/** Export of traces by OTLP over gRPC. */
export interface Tracing extends ConfigOf<typeof TRACING.tracing> {}

/** Everything that a member can be told at start. Build one with `defaultConfig()` and change fields. */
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
  /** Certificates and rules of the listeners for clients. */
  clientTls: TransportSecurity;
  /** Certificates and rules of the listeners for other members. */
  peerTls: TransportSecurity;
  /** How a new cluster finds its members through another etcd cluster. */
  discovery: Discovery;
  /** Export of traces by OTLP over gRPC. */
  tracing: Tracing;
}

/** A fresh configuration with etcd's defaults: one member on localhost, ports 2379 and 2380, data in `default.etcd`. */
export function defaultConfig(): EtcdConfig {
  return Object.assign({}, ...Object.values(SETTINGS).map(defaultsOf)) as EtcdConfig;
}

/** The configuration with the defaults of what it leaves out, as programs leave out what came after them. */
export function withDefaults(config: Partial<EtcdConfig>): Required<EtcdConfig> {
  return { ...defaultConfig(), ...config } as Required<EtcdConfig>;
}

/** The data directory in effect. */
export function dataDirOf(config: Pick<EtcdConfig, "name" | "dataDir">): string {
  return config.dataDir === "" ? `${config.name}.etcd` : config.dataDir;
}

/** The directory of the write-ahead log in effect. */
export function walDirOf(config: Pick<EtcdConfig, "name" | "dataDir" | "walDir">): string {
  return config.walDir === "" ? `${dataDirOf(config)}/member/wal` : config.walDir;
}

/** How long a request may wait for its result: an election may come in between, and end without a leader. */
export function requestTimeoutMs({ electionTimeoutMs }: Pick<EtcdConfig, "electionTimeoutMs">): number {
  return 5 * SECOND + 2 * electionTimeoutMs;
}
