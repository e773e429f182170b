// The exports of etcd-ts/embed in release 9cc1c08, with the types that they had there.


import * as now from "etcd-ts/embed";

type ConnectionOptions = any;
type TLSSocket = any;
type TlsOptions = any;
type TlsRules = any;
declare const resolveUrl: any;
interface TlsSettings {
    readonly cert: Buffer;
    readonly key: Buffer;
    readonly clientCert?: Buffer | undefined;
    readonly clientKey?: Buffer | undefined;
    readonly ca?: Buffer | undefined;
    readonly crl?: Buffer | undefined;
    readonly clientCertAuth?: boolean;
    readonly allowedCn?: readonly string[];
    readonly allowedHostnames?: readonly string[];
    readonly checkAddress?: boolean;
    readonly selfSigned?: boolean;
    readonly cipherSuites?: readonly string[];
    readonly minVersion?: string;
    readonly maxVersion?: string;
}
interface Logger {
    isEnabled(level: LogLevel): boolean;
    debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
    info(message: string, fields?: Readonly<Record<string, unknown>>): void;
    warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
    error(message: string, fields?: Readonly<Record<string, unknown>>): void;
}
type LogLevel = "debug" | "info" | "warn" | "error" | "fatal";
type ServerTls = any; // given to a listener of the package as it is
interface Version {
    readonly major: number;
    readonly minor: number;
    readonly patch: number;
}
interface NewMember {
    readonly name: string;
    readonly initialCluster: string;
    readonly initialClusterToken: string;
    readonly peerUrls: readonly string[];
}
type Fields = Readonly<Record<string, unknown>>;
interface RevisionHash {
    readonly hash: number;
    readonly revision: number;
    readonly compactRevision: number;
}
interface ServerCertificates {
    readonly clients: Certificates | undefined;
    readonly peers: Certificates | undefined;
}
type AutoCompactionMode = "periodic" | "revision";
type Certificates = now.Certificates;
type ConfigError = now.ConfigError;
interface Discovery {
    token: string;
    endpoints: string[];
    dialTimeoutMs: number;
    requestTimeoutMs: number;
    keepaliveTimeMs: number;
    keepaliveTimeoutMs: number;
    insecureTransport: boolean;
    insecureSkipTlsVerify: boolean;
    certFile: string;
    keyFile: string;
    caFile: string;
    user: string;
    password: string;
}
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
    discovery: Discovery;
    discoverySrv: string;
    discoverySrvName: string;
    strictReconfigCheck: boolean;
    forceNewCluster: boolean;
    maxLearners: number;
    snapshotCount: number;
    snapshotCatchupEntries: number;
    maxSnapshots: number;
    maxWals: number;
    heartbeatIntervalMs: number;
    electionTimeoutMs: number;
    raftReadTimeoutMs: number;
    raftWriteTimeoutMs: number;
    initialElectionTickAdvance: boolean;
    preVote: boolean;
    clientTls: TransportSecurity;
    peerTls: TransportSecurity;
    selfSignedCertValidityYears: number;
    cipherSuites: string[];
    tlsMinVersion: string;
    tlsMaxVersion: string;
    authToken: string;
    bcryptCost: number;
    authTokenTtlMs: number;
    memoryMlock: boolean;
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
    downgradeCheckTimeMs: number;
    watchProgressNotifyIntervalMs: number;
    bootstrapDefragThresholdMegabytes: number;
    featureGates: Readonly<Record<string, boolean>>;
    warningApplyDurationMs: number;
    warningUnaryRequestDurationMs: number;
    logLevel: LogLevel;
    logFormat: LogFormat;
    logOutputs: string[];
    enableLogRotation: boolean;
    logRotation: string;
    tracing: Tracing;
    metrics: MetricsDetail;
    enablePprof: boolean;
    enableGrpcGateway: boolean;
    cors: string[];
    hostWhitelist: string[];
    unsafeNoFsync: boolean;
}
type EtcdSettings = {
    readonly [Name in keyof EtcdConfig]?: (EtcdConfig[Name] extends TransportSecurity | Discovery | Tracing ? Partial<EtcdConfig[Name]> : EtcdConfig[Name]) | undefined;
};
type InitialClusterState = "new" | "existing";
type LogFormat = "json" | "console";
interface LogSink {
    write(line: string): void;
    reopen?(): void;
}
interface MemberUrl {
    readonly scheme: "http" | "https" | "unix" | "unixs";
    readonly host: string;
    readonly port: number;
    readonly path: string;
    readonly text: string;
}
type MetricsDetail = "basic" | "extensive";
interface MigrateOptions extends OfflineOptions {
    readonly target: Version;
    readonly force: boolean;
}
type OfflineError = now.OfflineError;
interface OfflineOptions {
    readonly lockTimeoutMs: number;
}
interface RestoreOptions extends NewMember {
    readonly snapshotPath: string;
    readonly dataDir: string;
    readonly walDir: string;
    readonly skipHashCheck: boolean;
    readonly bumpRevision: number;
}
interface SnapshotStatus {
    readonly hash: number;
    readonly revision: number;
    readonly totalKey: number;
    readonly totalSize: number;
    readonly version: string;
}
interface Tracing {
    enabled: boolean;
    address: string;
    serviceName: string;
    instanceId: string;
    samplesPerMillion: number;
}
interface TransportSecurity {
    certFile: string;
    keyFile: string;
    clientCertFile: string;
    clientKeyFile: string;
    trustedCaFile: string;
    crlFile: string;
    clientCertAuth: boolean;
    autoTls: boolean;
    allowedCn: string[];
    allowedHostnames: string[];
    skipClientSanVerification: boolean;
}
type ZapShapedLogger = now.ZapShapedLogger;

interface Values {
  Certificates: {
    readonly prototype: Certificates;
    new (security: TransportSecurity, settings: Omit<TlsSettings, "cert" | "key">, logger: Logger): Certificates;

  };
  ConfigError: {
    readonly prototype: ConfigError;


  };
  DEFAULT_LISTEN_CLIENT_URL: "http://localhost:2379";
  DEFAULT_LISTEN_PEER_URL: "http://localhost:2380";
  DEFAULT_NAME: "default";
  Etcd: {
    readonly prototype: Etcd;

    start: (settings?: EtcdSettings, options?: EmbedOptions) => Promise<Etcd>;
  };
  FEATURE_GATES: Readonly<Record<string, boolean>>;
  JOURNAL: "systemd/journal";
  OfflineError: {
    readonly prototype: OfflineError;


  };
  ZapShapedLogger: {
    readonly prototype: ZapShapedLogger;
    new (level: LogLevel, format: LogFormat, sink: LogSink): ZapShapedLogger;

  };
  checkBindUrls: (urls: readonly string[]) => void;
  checkConfig: (config: EtcdConfig) => void;
  checkInitialCluster: (config: EtcdConfig, logger: Logger, resolve?: typeof resolveUrl) => Promise<void>;
  completeConfig: (settings: EtcdSettings) => EtcdConfig;
  createLogger: (config: Pick<EtcdConfig, "logLevel" | "logFormat" | "logOutputs" | "enableLogRotation" | "logRotation">) => ZapShapedLogger;
  dataDirOf: (config: EtcdConfig) => string;
  defaultConfig: () => EtcdConfig;
  defragmentDataDir: (dataDir: string, options: OfflineOptions, logger: Logger) => Promise<void>;
  effectiveGates: (config: EtcdConfig) => Record<string, boolean>;
  emptyHostProblem: (urls: readonly string[]) => string | undefined;
  featureEnabled: (config: EtcdConfig, gate: string) => boolean;
  featureList: (config: EtcdConfig) => {
    name: string;
    stage: string;
    enabled: boolean;
}[];
  hashKvOfFile: (path: string, revision: number) => RevisionHash;
  isSecure: ({ scheme }: MemberUrl) => boolean;
  loadCertificates: (config: EtcdConfig, logger: Logger) => Promise<ServerCertificates>;
  localAddressOf: (config: EtcdConfig) => string | undefined;
  logFiles: (logOutputs: readonly string[]) => readonly string[];
  migrateDataDir: (dataDir: string, options: MigrateOptions, logger: Logger) => Promise<void>;
  parseMemberUrl: (input: string) => MemberUrl;
  parseMemberUrls: (list: string) => string[];
  restoreSnapshot: (options: RestoreOptions, logger: Logger) => Promise<void>;
  snapshotStatus: (path: string) => SnapshotStatus;
  walDirOf: (config: EtcdConfig) => string;
}

interface Instances {
  Certificates: {
    readonly rules: TlsRules;
    readonly clientOptions: ConnectionOptions;
    readonly expiresAt: number;
    onChange: (listener: (rules: ServerTls) => void) => void;
    close: () => void;
  };
  ConfigError: {
    readonly name: "ConfigError";
  };
  Etcd: {
    readonly config: EtcdConfig;
    readonly logger: ZapShapedLogger;
    clientPort: (n?: number) => number;
    stop: () => Promise<void>;
    [Symbol.asyncDispose]: () => Promise<void>;
  };
  OfflineError: {
    readonly name: "OfflineError";
  };
  ZapShapedLogger: {
    setLevel: (level: LogLevel) => void;
    reopen: () => void;
    isEnabled: (level: LogLevel) => boolean;
    debug: (message: string, fields?: Fields) => void;
    info: (message: string, fields?: Fields) => void;
    warn: (message: string, fields?: Fields) => void;
    error: (message: string, fields?: Fields) => void;
    fatal: (message: string, fields?: Fields) => void;
  };
}

export type Types = [now.AutoCompactionMode, now.Certificates, now.ConfigError, now.Discovery, now.EmbedOptions, now.Etcd, now.EtcdConfig, now.EtcdSettings, now.InitialClusterState, now.LogFormat, now.LogSink, now.MemberUrl, now.MetricsDetail, now.MigrateOptions, now.OfflineError, now.OfflineOptions, now.RestoreOptions, now.SnapshotStatus, now.Tracing, now.TransportSecurity, now.ZapShapedLogger];
export const values: Values = now;
export const instances = (made: { Certificates: now.Certificates, ConfigError: now.ConfigError, Etcd: now.Etcd, OfflineError: now.OfflineError, ZapShapedLogger: now.ZapShapedLogger }): Instances => made;
