// The exports of etcd-ts/client in release 9cc1c08, with the types that they had there.

import type { DescMessage, DescMethod, MessageShape } from "@bufbuild/protobuf";
import type { Compare, DeleteRangeRequest, KeyValue, LeaseId, PutRequest, RangeRequest, RequestOp, ResponseHeader, RpcError, StatusCode, TxnRequest, authpb, rpcpb } from "etcd-ts/proto";
import * as now from "etcd-ts/client";

type Answer<_0 = unknown> = any;
type Balancer = any;
type Claim = any;
type ConnectionOptions = any;
type Credentials = any;
type Socket = any;
type WatchStream = any;
declare const resolveSrv: any;
type ResolvedConfig = {
    readonly [K in Exclude<keyof ClientConfig, Optional>]-?: Exclude<ClientConfig[K], undefined>;
} & Readonly<Pick<ClientConfig, Optional>>;
type Optional = "tls" | "username" | "password" | "token" | "callTimeoutMs" | "autoSyncMs";
declare const RESULTS: {
    readonly "=": 0;
    readonly "!=": 3;
    readonly ">": 1;
    readonly "<": 2;
};
declare const PERMISSION_TYPES: {
    readonly read: authpb.Permission_Type.READ;
    readonly write: authpb.Permission_Type.WRITE;
    readonly readwrite: authpb.Permission_Type.READWRITE;
};
declare const SORT_TARGETS: {
    readonly key: 0;
    readonly version: 1;
    readonly create: 2;
    readonly mod: 3;
    readonly value: 4;
};
declare const SORT_ORDERS: {
    readonly none: 0;
    readonly ascend: 1;
    readonly descend: 2;
};
interface Alarm {
    memberId: bigint;
    alarm: AlarmType;
}
type AlarmType = "NONE" | "NOSPACE" | "CORRUPT";
type AuthClient = now.AuthClient;
type BytesLike = string | Uint8Array;
type CallFailure = now.CallFailure;
interface CallOptions {
    timeoutMs?: number | undefined;
    signal?: AbortSignal | undefined;
    requireLeader?: boolean | undefined;
    endpoint?: string | undefined;
    repeatable?: boolean | undefined;
    metadata?: Readonly<Record<string, string>> | undefined;
}
interface CallSettings {
    readonly metadata: Readonly<Record<string, string>>;
    readonly timeoutMs?: number | undefined;
    readonly signal?: AbortSignal | undefined;
}
type Caller = now.Caller;
type Client = now.Client;
interface ClientConfig {
    endpoints: readonly string[];
    tls?: TlsOptions | undefined;
    username?: string | undefined;
    password?: string | undefined;
    token?: string | undefined;
    dialTimeoutMs?: number | undefined;
    unreachableAfterMs?: number | undefined;
    callTimeoutMs?: number | undefined;
    keepaliveMs?: number | undefined;
    keepaliveTimeoutMs?: number | undefined;
    autoSyncMs?: number | undefined;
    maxUnaryRetries?: number | undefined;
    backoffWaitMs?: number | undefined;
    backoffJitter?: number | undefined;
    maxSendBytes?: number | undefined;
    maxReceiveBytes?: number | undefined;
    onAttemptFailed?: ((attempt: FailedAttempt) => void) | undefined;
    connector?: Connector | undefined;
}
interface ClientStream {
    send(message: Uint8Array): void;
    halfClose(): void;
    cancel(): void;
    pause(): void;
    resume(): void;
}
type ClusterClient = now.ClusterClient;
type CompareOperator = keyof typeof RESULTS;
interface ConnectSettings {
    readonly timeoutMs: number;
    readonly tls?: TlsOptions | undefined;
    readonly keepaliveMs?: number | undefined;
    readonly keepaliveTimeoutMs?: number | undefined;
    readonly maxSendBytes: number;
    readonly maxReceiveBytes: number;
    onLost(): void;
}
interface Connection {
    unary(path: string, request: Uint8Array, settings: CallSettings): Promise<Uint8Array>;
    stream(path: string, settings: CallSettings, observer: StreamObserver): Promise<ClientStream>;
    close(): void;
}
interface Connector {
    connect(target: Target, settings: ConnectSettings): Promise<Connection>;
}
interface DeleteOptions extends RangeOptions {
    prevKv?: boolean | undefined;
}
interface DeleteResponse {
    header: ResponseHeader;
    deleted: number;
    prevKvs: KeyValue[];
}
interface DiscoverOptions {
    serviceName?: string | undefined;
    lookup?: typeof resolveSrv | undefined;
}
interface DiscoveredEndpoint {
    readonly scheme: "http" | "https";
    readonly host: string;
    readonly port: number;
    readonly priority: number;
    readonly weight: number;
}
type Election = now.Election;
type EtcdError = now.EtcdError;
interface FailedAttempt {
    readonly method: string;
    readonly endpoint: string;
    readonly attempt: number;
    readonly status: string;
}
interface GetChunk {
    kvs: GetResponse["kvs"];
    last: Pick<GetResponse, "header" | "more" | "count"> | undefined;
}
interface GetOptions extends RangeOptions {
    limit?: number | undefined;
    revision?: number | undefined;
    sort?: SortOptions | undefined;
    serializable?: boolean | undefined;
    keysOnly?: boolean | undefined;
    countOnly?: boolean | undefined;
    minModRevision?: number | undefined;
    maxModRevision?: number | undefined;
    minCreateRevision?: number | undefined;
    maxCreateRevision?: number | undefined;
}
interface GetResponse {
    header: ResponseHeader;
    kvs: KeyValue[];
    more: boolean;
    count: number;
}
interface KeepAliveResponse {
    header: ResponseHeader;
    id: LeaseId;
    ttl: number;
}
type KvClient = now.KvClient;
interface Leader {
    readonly header: ResponseHeader;
    readonly kv: KeyValue;
}
type Leadership = now.Leadership;
type LeaseClient = now.LeaseClient;
interface LeaseGrantResponse {
    header: ResponseHeader;
    id: LeaseId;
    ttl: number;
}
type LeaseKeepAlive = now.LeaseKeepAlive;
interface LeaseTimeToLiveResponse {
    header: ResponseHeader;
    id: LeaseId;
    ttl: number;
    grantedTtl: number;
    keys: Uint8Array[];
}
type Lock = now.Lock;
type MaintenanceClient = now.MaintenanceClient;
interface Member {
    id: bigint;
    name: string;
    peerUrls: string[];
    clientUrls: string[];
    isLearner: boolean;
}
interface MembersResponse {
    header: ResponseHeader;
    members: Member[];
}
interface MirrorOptions {
    source: Client;
    destination: Client;
    prefix?: BytesLike | undefined;
    destinationPrefix?: BytesLike | undefined;
    startRevision?: number | undefined;
    maxTxnOps?: number | undefined;
    onCopied?: ((count: number) => void) | undefined;
    signal?: AbortSignal | undefined;
}
type Mutex = now.Mutex;
type OpResponse = ({
    type: "get";
} & GetResponse) | ({
    type: "put";
} & PutResponse) | ({
    type: "delete";
} & DeleteResponse) | ({
    type: "txn";
} & TxnResponse);
type Pem = string | Uint8Array | readonly (string | Uint8Array)[];
interface Permission {
    type: PermissionType;
    key: Uint8Array;
    rangeEnd: Uint8Array;
}
type PermissionType = keyof typeof PERMISSION_TYPES;
interface PutOptions {
    lease?: LeaseId | undefined;
    prevKv?: boolean | undefined;
    ignoreValue?: boolean | undefined;
    ignoreLease?: boolean | undefined;
}
interface PutResponse {
    header: ResponseHeader;
    prevKv: KeyValue | undefined;
}
interface RangeOptions {
    prefix?: boolean | undefined;
    fromKey?: boolean | undefined;
    rangeEnd?: BytesLike | undefined;
}
type Session = now.Session;
type SessionLease = Pick<Session, "client" | "lease" | "metadata" | "lost">;
interface SessionOptions {
    ttl?: number | undefined;
    lease?: LeaseId | undefined;
    metadata?: CallOptions["metadata"];
}
interface SnapshotChunk {
    blob: Uint8Array;
    remainingBytes: number;
    version: string;
}
interface SortOptions {
    by?: keyof typeof SORT_TARGETS | undefined;
    order?: keyof typeof SORT_ORDERS | undefined;
}
interface StatusResponse {
    header: ResponseHeader;
    version: string;
    storageVersion: string;
    dbSize: number;
    dbSizeInUse: number;
    dbSizeQuota: number;
    leader: bigint;
    raftIndex: number;
    raftTerm: number;
    raftAppliedIndex: number;
    isLearner: boolean;
    errors: string[];
    downgrade: {
        enabled: boolean;
        targetVersion: string;
    };
}
interface StreamObserver {
    onMessage(message: Uint8Array): void;
    onEnd(failure: CallFailure | undefined): void;
}
type Target = {
    readonly kind: "tcp";
    readonly host: string;
    readonly port: number;
    readonly tls: boolean;
} | {
    readonly kind: "unix";
    readonly path: string;
    readonly tls: boolean;
};
interface TlsOptions {
    ca?: Pem | undefined;
    cert?: Pem | undefined;
    key?: Pem | undefined;
    passphrase?: string | undefined;
    serverName?: string | undefined;
    insecureSkipVerify?: boolean | undefined;
    minVersion?: "TLSv1.2" | "TLSv1.3" | undefined;
    maxVersion?: "TLSv1.2" | "TLSv1.3" | undefined;
    ciphers?: string | undefined;
}
interface Txn {
    compare?: readonly Compare[] | undefined;
    success?: readonly TxnOp[] | undefined;
    failure?: readonly TxnOp[] | undefined;
}
type TxnOp = NonNullable<RequestOp>;
interface TxnResponse {
    header: ResponseHeader;
    succeeded: boolean;
    responses: OpResponse[];
}
type UnaryMethod<I extends DescMessage, O extends DescMessage> = DescMethod & {
    readonly methodKind: "unary";
    readonly input: I;
    readonly output: O;
};
interface WaitOptions {
    signal?: AbortSignal | undefined;
}
type WatchCanceledError = now.WatchCanceledError;
type WatchClient = now.WatchClient;
interface WatchEvent {
    type: "put" | "delete";
    kv: KeyValue;
    prevKv: KeyValue | undefined;
}
interface WatchOptions extends RangeOptions {
    startRevision?: number | undefined;
    prevKv?: boolean | undefined;
    filters?: readonly ("put" | "delete")[] | undefined;
    progressNotify?: boolean | undefined;
    createdNotify?: boolean | undefined;
    fragment?: boolean | undefined;
    requireLeader?: boolean | undefined;
    signal?: AbortSignal | undefined;
    metadata?: Readonly<Record<string, string>> | undefined;
}
interface WatchResponse {
    header: ResponseHeader;
    events: WatchEvent[];
    created: boolean;
    progress: boolean;
}
type Watcher = now.Watcher;

interface Values {
  AuthClient: {
    readonly prototype: AuthClient;
    new (caller: Caller): AuthClient;

  };
  CallFailure: {
    readonly prototype: CallFailure;
    new (code: StatusCode, detail: string, notSent?: boolean, reason?: string): CallFailure;

  };
  Client: {
    readonly prototype: Client;
    new (config: ClientConfig): Client;

  };
  ClusterClient: {
    readonly prototype: ClusterClient;
    new (caller: Caller): ClusterClient;

  };
  Election: {
    readonly prototype: Election;
    new (client: Client, name: BytesLike, options?: Pick<CallOptions, "metadata">): Election;

  };
  EtcdError: {
    readonly prototype: EtcdError;
    new (code: StatusCode, message: string, row?: RpcError, status?: string, cause?: Error): EtcdError;

  };
  KvClient: {
    readonly prototype: KvClient;
    new (caller: Caller): KvClient;

  };
  Leadership: {
    readonly prototype: Leadership;
    resume: (session: Pick<SessionLease, "client" | "lease" | "metadata">, key: BytesLike, revision: number) => Leadership;
  };
  LeaseClient: {
    readonly prototype: LeaseClient;
    new (caller: Caller): LeaseClient;

  };
  Lock: {
    readonly prototype: Lock;

  };
  MaintenanceClient: {
    readonly prototype: MaintenanceClient;
    new (caller: Caller): MaintenanceClient;

  };
  Mutex: {
    readonly prototype: Mutex;
    new (session: SessionLease, name: BytesLike): Mutex;

  };
  OPEN_END: Uint8Array;
  Session: {
    readonly prototype: Session;

    create: (client: Client, options?: SessionOptions) => Promise<Session>;
  };
  WatchCanceledError: {
    readonly prototype: WatchCanceledError;
    new (code: StatusCode, message: string, compactRevision: number, row?: RpcError, header?: ResponseHeader): WatchCanceledError;

  };
  WatchClient: {
    readonly prototype: WatchClient;
    new (caller: Caller): WatchClient;

  };
  Watcher: {
    readonly prototype: Watcher;
    new (stream: WatchStream, request: rpcpb.WatchCreateRequest, options: WatchOptions): Watcher;

  };
  compare: {
    readonly version: (key: BytesLike, operator: CompareOperator, version: number, range?: RangeOptions) => Compare;
    readonly createRevision: (key: BytesLike, operator: CompareOperator, revision: number, range?: RangeOptions) => Compare;
    readonly modRevision: (key: BytesLike, operator: CompareOperator, revision: number, range?: RangeOptions) => Compare;
    readonly value: (key: BytesLike, operator: CompareOperator, value: BytesLike, range?: RangeOptions) => Compare;
    readonly lease: (key: BytesLike, operator: CompareOperator, lease: LeaseId, range?: RangeOptions) => Compare;
};
  connectionOptions: (target: Target, options?: TlsOptions) => ConnectionOptions;
  createCaller: (config: ClientConfig) => Caller;
  decodeDeleteResponse: (buf: Uint8Array, start?: number, end?: number) => DeleteResponse;
  decodeGetResponse: (buf: Uint8Array, start?: number, end?: number) => GetResponse;
  decodePutResponse: (buf: Uint8Array, start?: number, end?: number) => PutResponse;
  decodeTxnResponse: (buf: Uint8Array, start?: number, end?: number) => TxnResponse;
  deleteRequest: (key: BytesLike, options?: DeleteOptions) => DeleteRangeRequest;
  describeTarget: (target: Target) => string;
  discoverEndpoints: (domain: string, { serviceName, lookup }?: DiscoverOptions) => Promise<DiscoveredEndpoint[]>;
  encodeDelete: (request: DeleteRangeRequest) => Uint8Array;
  encodePut: (request: PutRequest) => Uint8Array;
  encodeRange: (request: RangeRequest) => Uint8Array;
  encodeTxn: (request: TxnRequest) => Uint8Array;
  keepaliveOfFlag: (ms: number) => number;
  mirror: (options: MirrorOptions) => Promise<void>;
  op: {
    readonly get: (key: BytesLike, options?: GetOptions) => RangeRequest;
    readonly put: (key: BytesLike, value: BytesLike, options?: PutOptions) => PutRequest;
    readonly delete: (key: BytesLike, options?: DeleteOptions) => DeleteRangeRequest;
    readonly txn: (txn: Txn) => TxnRequest;
};
  parseEndpoint: (endpoint: string, tls?: boolean) => Target;
  prefixEnd: (prefix: Uint8Array) => Uint8Array;
  putRequest: (key: BytesLike, value: BytesLike, options?: PutOptions) => PutRequest;
  rangeOf: (key: BytesLike, options: RangeOptions) => {
    key: Uint8Array;
    end: Uint8Array;
};
  rangeRequest: (key: BytesLike, options?: GetOptions) => RangeRequest;
  rpcConnector: (openSocket?: () => Socket) => Connector;
  statusText: (code: StatusCode, detail: string) => string;
  txnRequest: (txn: Txn) => TxnRequest;
  utf8Text: (bytes: Uint8Array) => string;
  verifiedEndpoints: (endpoints: readonly DiscoveredEndpoint[], domain: string, ca: Pem | undefined) => Promise<DiscoveredEndpoint[]>;
}

interface Instances {
  AuthClient: {
    enable: (options?: CallOptions) => Answer;
    disable: (options?: CallOptions) => Answer;
    status: (options?: CallOptions) => Answer<{
    enabled: boolean;
    revision: number;
}>;
    authenticate: (name: string, password: string, options?: CallOptions) => Answer<{
    token: string;
}>;
    addUser: (name: string, password: string | undefined, options?: CallOptions) => Answer;
    getUser: (name: string, options?: CallOptions) => Answer<{
    roles: string[];
}>;
    listUsers: (options?: CallOptions) => Answer<{
    users: string[];
}>;
    deleteUser: (name: string, options?: CallOptions) => Answer;
    changePassword: (name: string, password: string, options?: CallOptions) => Answer;
    grantRole: (user: string, role: string, options?: CallOptions) => Answer;
    revokeRole: (user: string, role: string, options?: CallOptions) => Answer;
    addRole: (name: string, options?: CallOptions) => Answer;
    getRole: (name: string, options?: CallOptions) => Answer<{
    permissions: Permission[];
}>;
    listRoles: (options?: CallOptions) => Answer<{
    roles: string[];
}>;
    deleteRole: (name: string, options?: CallOptions) => Answer;
    grantPermission: (role: string, type: PermissionType, key: BytesLike, options?: RangeOptions & CallOptions) => Answer;
    revokePermission: (role: string, key: BytesLike, options?: RangeOptions & CallOptions) => Answer;
  };
  CallFailure: {
    readonly name: "CallFailure";
    readonly code: StatusCode;
    readonly detail: string;
    readonly notSent: boolean;
    readonly reason: string;
  };
  Caller: {
    readonly config: ResolvedConfig;
    readonly balancer: Balancer;
    readonly credentials: Credentials;
    call: <I extends DescMessage, O extends DescMessage>(method: UnaryMethod<I, O>, request: MessageShape<I> | Uint8Array, options?: CallOptions) => Promise<MessageShape<O>>;
    unary: (path: string, request: Uint8Array, options?: CallOptions) => Promise<Uint8Array>;
    stream: (path: string, observer: StreamObserver, options?: CallOptions) => Promise<ClientStream>;
    serverStream: (path: string, request: Uint8Array, options?: CallOptions) => AsyncGenerator<Uint8Array, void>;
    close: () => void;
    logIn: (options?: CallOptions) => Promise<void>;
  };
  Client: {
    readonly kv: KvClient;
    readonly watch: WatchClient;
    readonly lease: LeaseClient;
    readonly cluster: ClusterClient;
    readonly maintenance: MaintenanceClient;
    readonly auth: AuthClient;
    readonly endpoints: string[];
    setEndpoints: (endpoints: readonly string[]) => void;
    sync: (options?: CallOptions) => Promise<void>;
    call: <I extends DescMessage, O extends DescMessage>(method: UnaryMethod<I, O>, request: MessageShape<I> | Uint8Array, options?: CallOptions) => Promise<MessageShape<O>>;
    logIn: (options?: CallOptions) => Promise<void>;
    forward: (path: string, request: Uint8Array, options?: CallOptions) => Promise<Uint8Array>;
    forwardStream: (path: string, request: Uint8Array, options?: CallOptions) => AsyncGenerator<Uint8Array, void>;
    close: () => void;
    [Symbol.asyncDispose]: () => Promise<void>;
  };
  ClusterClient: {
    list: (options?: {
    serializable?: boolean | undefined;
} & CallOptions) => Promise<MembersResponse>;
    add: (peerUrls: readonly string[], options?: {
    learner?: boolean | undefined;
} & CallOptions) => Promise<MembersResponse & {
    member: Member;
}>;
    addAsLearner: (peerUrls: readonly string[], options?: CallOptions) => Promise<MembersResponse & {
    member: Member;
}>;
    remove: (id: bigint, options?: CallOptions) => Promise<MembersResponse>;
    update: (id: bigint, peerUrls: readonly string[], options?: CallOptions) => Promise<MembersResponse>;
    promote: (id: bigint, options?: CallOptions) => Promise<MembersResponse>;
  };
  Election: {
    campaign: (session: SessionLease, value: BytesLike, options?: WaitOptions) => Promise<Leadership>;
    leader: (options?: WaitOptions) => Promise<Leader | undefined>;
    observe: (options?: WaitOptions) => AsyncGenerator<Leader, void>;
  };
  EtcdError: {
    readonly name: string;
    readonly code: StatusCode;
    readonly row: RpcError | undefined;
    readonly status: string;
  };
  KvClient: {
    get: (key: BytesLike, options?: GetOptions & CallOptions) => Promise<GetResponse>;
    rangeStream: (key: BytesLike, options?: GetOptions & CallOptions) => AsyncGenerator<GetChunk, void>;
    put: (key: BytesLike, value: BytesLike, options?: PutOptions & CallOptions) => Promise<PutResponse>;
    delete: (key: BytesLike, options?: DeleteOptions & CallOptions) => Promise<DeleteResponse>;
    txn: (txn: Txn, options?: CallOptions) => Promise<TxnResponse>;
    compact: (revision: number, options?: {
    physical?: boolean | undefined;
} & CallOptions) => Promise<{
    header: ResponseHeader;
}>;
  };
  Leadership: {
    readonly header: ResponseHeader;
    readonly key: Uint8Array;
    readonly revision: number;
    proclaim: (value: BytesLike) => Promise<void>;
    whileLeader: (operations: readonly TxnOp[]) => Promise<boolean>;
    resign: () => Promise<void>;
    [Symbol.asyncDispose]: () => Promise<void>;
  };
  LeaseClient: {
    grant: (ttl: number, options?: {
    id?: LeaseId | undefined;
} & CallOptions) => Promise<LeaseGrantResponse>;
    revoke: (id: LeaseId, options?: CallOptions) => Promise<{
    header: ResponseHeader;
}>;
    timeToLive: (id: LeaseId, options?: {
    keys?: boolean | undefined;
} & CallOptions) => Promise<LeaseTimeToLiveResponse>;
    leases: (options?: CallOptions) => Promise<{
    header: ResponseHeader;
    leases: LeaseId[];
}>;
    keepAlive: (id: LeaseId, options?: {
    signal?: AbortSignal | undefined;
}) => LeaseKeepAlive;
    keepAliveOnce: (id: LeaseId, options?: CallOptions) => Promise<KeepAliveResponse>;
    close: () => void;
  };
  LeaseKeepAlive: {
    readonly id: LeaseId;
    readonly ended: Promise<EtcdError | undefined>;
    close: () => void;
    [Symbol.asyncDispose]: () => Promise<void>;
    deliver: (answer: KeepAliveResponse) => void;
    finish: (reason: EtcdError | undefined) => void;
    [Symbol.asyncIterator]: () => AsyncGenerator<KeepAliveResponse, void>;
  };
  Lock: {
    readonly header: ResponseHeader;
    readonly key: Uint8Array;
    readonly revision: number;
    whileHeld: (operations: readonly TxnOp[]) => Promise<boolean>;
    unlock: () => Promise<void>;
    [Symbol.asyncDispose]: () => Promise<void>;
  };
  MaintenanceClient: {
    status: (options?: CallOptions) => Promise<StatusResponse>;
    hash: (options?: CallOptions) => Promise<{
    header: ResponseHeader;
    hash: number;
}>;
    hashKV: (revision?: number, options?: CallOptions) => Promise<{
    header: ResponseHeader;
    hash: number;
    compactRevision: number;
    hashRevision: number;
}>;
    snapshot: (options?: CallOptions) => AsyncGenerator<SnapshotChunk, void>;
    defragment: (options?: CallOptions) => Promise<void>;
    alarms: (options?: CallOptions) => Promise<{
    header: ResponseHeader;
    alarms: Alarm[];
}>;
    disarm: (alarm?: Alarm, options?: CallOptions) => Promise<{
    header: ResponseHeader;
    alarms: Alarm[];
}>;
    moveLeader: (targetId: bigint, options?: CallOptions) => Promise<void>;
    downgrade: (action: "validate" | "enable" | "cancel", version?: string, options?: CallOptions) => Promise<{
    header: ResponseHeader;
    version: string;
}>;
  };
  Mutex: {
    lock: (options?: WaitOptions) => Promise<Lock>;
    tryLock: (options?: WaitOptions) => Promise<Lock | undefined>;
  };
  Session: {
    readonly client: Client;
    readonly lease: LeaseId;
    readonly metadata: CallOptions["metadata"];
    readonly lost: AbortSignal;
    orphan: () => void;
    close: () => Promise<void>;
    [Symbol.asyncDispose]: () => Promise<void>;
  };
  WatchCanceledError: {
    readonly name: "WatchCanceledError";
    readonly compactRevision: number;
    readonly header: ResponseHeader | undefined;
  };
  WatchClient: {
    create: (key: BytesLike, options?: WatchOptions) => Watcher;
    requestProgress: (options?: Pick<WatchOptions, "requireLeader" | "metadata">) => void;
    close: () => void;
  };
  Watcher: {
    readonly request: rpcpb.WatchCreateRequest;
    readonly options: Readonly<WatchOptions>;
    readonly isClosed: boolean;
    readonly isCongested: boolean;
    start: () => void;
    close: () => void;
    [Symbol.asyncDispose]: () => Promise<void>;
    deliver: (response: WatchResponse) => void;
    finish: (error: Error | undefined) => void;
    [Symbol.asyncIterator]: () => AsyncGenerator<WatchResponse, void>;
  };
}

export type Types = [now.Alarm, now.AlarmType, now.AuthClient, now.BytesLike, now.CallFailure, now.CallOptions, now.CallSettings, now.Caller, now.Client, now.ClientConfig, now.ClientStream, now.ClusterClient, now.CompareOperator, now.ConnectSettings, now.Connection, now.Connector, now.DeleteOptions, now.DeleteResponse, now.DiscoverOptions, now.DiscoveredEndpoint, now.Election, now.EtcdError, now.FailedAttempt, now.GetChunk, now.GetOptions, now.GetResponse, now.KeepAliveResponse, now.KvClient, now.Leader, now.Leadership, now.LeaseClient, now.LeaseGrantResponse, now.LeaseKeepAlive, now.LeaseTimeToLiveResponse, now.Lock, now.MaintenanceClient, now.Member, now.MembersResponse, now.MirrorOptions, now.Mutex, now.OpResponse, now.Pem, now.Permission, now.PermissionType, now.PutOptions, now.PutResponse, now.RangeOptions, now.Session, now.SessionLease, now.SessionOptions, now.SnapshotChunk, now.SortOptions, now.StatusResponse, now.StreamObserver, now.Target, now.TlsOptions, now.Txn, now.TxnOp, now.TxnResponse, now.UnaryMethod<never,never>, now.WaitOptions, now.WatchCanceledError, now.WatchClient, now.WatchEvent, now.WatchOptions, now.WatchResponse, now.Watcher];
export const values: Values = now;
export const instances = (made: { AuthClient: now.AuthClient, CallFailure: now.CallFailure, Caller: now.Caller, Client: now.Client, ClusterClient: now.ClusterClient, Election: now.Election, EtcdError: now.EtcdError, KvClient: now.KvClient, Leadership: now.Leadership, LeaseClient: now.LeaseClient, LeaseKeepAlive: now.LeaseKeepAlive, Lock: now.Lock, MaintenanceClient: now.MaintenanceClient, Mutex: now.Mutex, Session: now.Session, WatchCanceledError: now.WatchCanceledError, WatchClient: now.WatchClient, Watcher: now.Watcher }): Instances => made;
