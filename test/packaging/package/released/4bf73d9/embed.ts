// The exports of etcd-ts/embed in release 4bf73d9, with the types that they had there.


import * as now from "etcd-ts/embed";

type Member = any;
type LogLevel = "debug" | "info" | "warn" | "error" | "fatal";
type Fields = Readonly<Record<string, unknown>>;
type AutoCompactionMode = "periodic" | "revision";
type ConfigError = now.ConfigError;
interface EmbedOptions {
    readonly memory?: boolean;
    readonly logger?: ZapShapedLogger;
    readonly onFatal?: (error: unknown) => void;
}
type Etcd = now.Etcd;
interface EtcdConfig {
    name: string;
    dataDir: string;
    walDir: string;
    listenPeerUrls: string[];
    listenClientUrls: string[];
    listenClientHttpUrls: string[];
    listenMetricsUrls: string[];
    initialAdvertisePeerUrls: string[];
    advertiseClientUrls: string[];
    initialCluster: string;
    initialClusterState: InitialClusterState;
    initialClusterToken: string;
    strictReconfigCheck: boolean;
    forceNewCluster: boolean;
    maxLearners: number;
    snapshotCount: number;
    snapshotCatchupEntries: number;
    maxSnapshots: number;
    maxWals: number;
    heartbeatIntervalMs: number;
    electionTimeoutMs: number;
    initialElectionTickAdvance: boolean;
    preVote: boolean;
    quotaBackendBytes: number;
    backendBatchIntervalMs: number;
    backendBatchLimit: number;
    maxTxnOps: number;
    maxRequestBytes: number;
    maxConcurrentStreams: number;
    grpcKeepaliveMinTimeMs: number;
    grpcKeepaliveIntervalMs: number;
    grpcKeepaliveTimeoutMs: number;
    socketReusePort: boolean;
    socketReuseAddress: boolean;
    autoCompactionMode: AutoCompactionMode;
    autoCompactionRetention: number;
    compactionBatchLimit: number;
    compactionSleepIntervalMs: number;
    corruptCheckTimeMs: number;
    compactHashCheckTimeMs: number;
    watchProgressNotifyIntervalMs: number;
    bootstrapDefragThresholdMegabytes: number;
    featureGates: Readonly<Record<string, boolean>>;
    warningApplyDurationMs: number;
    warningUnaryRequestDurationMs: number;
    logLevel: LogLevel;
    logFormat: LogFormat;
    logOutputs: string[];
    metrics: MetricsDetail;
    enablePprof: boolean;
    enableGrpcGateway: boolean;
    cors: string[];
    hostWhitelist: string[];
    unsafeNoFsync: boolean;
}
type InitialClusterState = "new" | "existing";
type LogFormat = "json" | "console";
interface LogSink {
    write(line: string): void;
}
interface MemberUrl {
    readonly scheme: "http" | "https" | "unix" | "unixs";
    readonly host: string;
    readonly port: number;
    readonly path: string;
    readonly text: string;
}
type MetricsDetail = "basic" | "extensive";
type ZapShapedLogger = now.ZapShapedLogger;

interface Values {
  ConfigError: {
    readonly prototype: ConfigError;


  };
  DEFAULT_LISTEN_CLIENT_URL: "http://localhost:2379";
  DEFAULT_LISTEN_PEER_URL: "http://localhost:2380";
  DEFAULT_NAME: "default";
  DEFAULT_QUOTA_BYTES: number;
  Etcd: {
    readonly prototype: Etcd;

    start: (config: EtcdConfig, options?: EmbedOptions) => Promise<Etcd>;
  };
  FEATURE_GATES: Readonly<Record<string, boolean>>;
  ZapShapedLogger: {
    readonly prototype: ZapShapedLogger;
    new (level: LogLevel, format: LogFormat, sink: LogSink): ZapShapedLogger;

  };
  checkBindUrls: (urls: readonly string[]) => void;
  checkConfig: (config: EtcdConfig) => void;
  checkInitialCluster: (config: EtcdConfig) => void;
  createLogger: (config: Pick<EtcdConfig, "logLevel" | "logFormat" | "logOutputs">) => ZapShapedLogger;
  dataDirOf: (config: EtcdConfig) => string;
  defaultConfig: () => EtcdConfig;
  effectiveGates: (config: EtcdConfig) => Record<string, boolean>;
  emptyHostProblem: (urls: readonly string[]) => string | undefined;
  featureEnabled: (config: EtcdConfig, gate: string) => boolean;
  featureList: (config: EtcdConfig) => {
    name: string;
    stage: string;
    enabled: boolean;
}[];
  parseInitialCluster: (text: string) => Map<string, string[]>;
  parseMemberUrl: (input: string) => MemberUrl;
  parseMemberUrls: (list: string) => string[];
  requestTimeoutMs: (config: EtcdConfig) => number;
  walDirOf: (config: EtcdConfig) => string;
}

interface Instances {
  ConfigError: {
    readonly name: "ConfigError";
  };
  Etcd: {
    readonly config: EtcdConfig;
    readonly logger: ZapShapedLogger;
    readonly member: Member;
    clientPort: (n?: number) => number;
    stop: () => Promise<void>;
  };
  ZapShapedLogger: {
    isEnabled: (level: LogLevel) => boolean;
    debug: (message: string, fields?: Fields) => void;
    info: (message: string, fields?: Fields) => void;
    warn: (message: string, fields?: Fields) => void;
    error: (message: string, fields?: Fields) => void;
    fatal: (message: string, fields?: Fields) => void;
  };
}

export type Types = [now.AutoCompactionMode, now.ConfigError, now.EmbedOptions, now.Etcd, now.EtcdConfig, now.InitialClusterState, now.LogFormat, now.LogSink, now.MemberUrl, now.MetricsDetail, now.ZapShapedLogger];
export const values: Values = now;
export const instances = (made: { ConfigError: now.ConfigError, Etcd: now.Etcd, ZapShapedLogger: now.ZapShapedLogger }): Instances => made;
