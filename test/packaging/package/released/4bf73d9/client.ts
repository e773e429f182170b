// The exports of etcd-ts/client in release 4bf73d9, with the types that they had there.

import type { DescMessage, DescMethod, MessageShape } from "@bufbuild/protobuf";
import type { Compare, DeleteRangeRequest, KeyValue, LeaseId, PutRequest, RangeRequest, RequestOp, ResponseHeader, RpcError, StatusCode, TxnRequest, rpcpb } from "etcd-ts/proto";
import * as now from "etcd-ts/client";

type Caller = any;
type WatchStream = any;
declare const SORT_TARGETS: {
    readonly key: 0;
    readonly version: 1;
    readonly create: 2;
    readonly mod: 3;
    readonly value: 4;
};
interface Alarm {
    memberId: bigint;
    alarm: AlarmType;
}
type AlarmType = "NONE" | "NOSPACE" | "CORRUPT";
type BytesLike = string | Uint8Array;
type CallFailure = now.CallFailure;
interface CallOptions {
    timeoutMs?: number;
    signal?: AbortSignal;
    requireLeader?: boolean;
    endpoint?: string;
}
interface CallSettings {
    readonly metadata: Readonly<Record<string, string>>;
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal;
}
type Client = now.Client;
interface ClientConfig {
    endpoints: readonly string[];
    dialTimeoutMs?: number;
    callTimeoutMs?: number;
    keepaliveMs?: number;
    keepaliveTimeoutMs?: number;
    maxUnaryRetries?: number;
    backoffWaitMs?: number;
    backoffJitter?: number;
    maxSendBytes?: number;
    maxReceiveBytes?: number;
    onAttemptFailed?: (attempt: FailedAttempt) => void;
    connector?: Connector;
}
interface ClientStream {
    send(message: Uint8Array): void;
    halfClose(): void;
    cancel(): void;
    pause(): void;
    resume(): void;
}
type ClusterClient = now.ClusterClient;
type CompareOperator = "=" | "!=" | ">" | "<";
interface ConnectSettings {
    readonly timeoutMs: number;
    readonly keepaliveMs?: number;
    readonly keepaliveTimeoutMs?: number;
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
    prevKv?: boolean;
}
interface DeleteResponse {
    header: ResponseHeader;
    deleted: number;
    prevKvs: KeyValue[];
}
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
    limit?: number;
    revision?: number;
    sort?: {
        by?: keyof typeof SORT_TARGETS;
        order?: "ascend" | "descend" | "none";
    };
    serializable?: boolean;
    keysOnly?: boolean;
    countOnly?: boolean;
    minModRevision?: number;
    maxModRevision?: number;
    minCreateRevision?: number;
    maxCreateRevision?: number;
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
type OpResponse = ({
    type: "get";
} & GetResponse) | ({
    type: "put";
} & PutResponse) | ({
    type: "delete";
} & DeleteResponse) | ({
    type: "txn";
} & TxnResponse);
interface PutOptions {
    lease?: LeaseId;
    prevKv?: boolean;
    ignoreValue?: boolean;
    ignoreLease?: boolean;
}
interface PutResponse {
    header: ResponseHeader;
    prevKv: KeyValue | undefined;
}
interface RangeOptions {
    prefix?: boolean;
    fromKey?: boolean;
    rangeEnd?: BytesLike;
}
interface SnapshotChunk {
    blob: Uint8Array;
    remainingBytes: number;
    version: string;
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
interface Txn {
    compare?: readonly Compare[];
    success?: readonly TxnOp[];
    failure?: readonly TxnOp[];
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
type WatchCanceledError = now.WatchCanceledError;
type WatchClient = now.WatchClient;
interface WatchEvent {
    type: "put" | "delete";
    kv: KeyValue;
    prevKv: KeyValue | undefined;
}
interface WatchOptions extends RangeOptions {
    startRevision?: number;
    prevKv?: boolean;
    filters?: readonly ("put" | "delete")[];
    progressNotify?: boolean;
    createdNotify?: boolean;
    fragment?: boolean;
    requireLeader?: boolean;
}
interface WatchResponse {
    header: ResponseHeader;
    events: WatchEvent[];
    created: boolean;
    progress: boolean;
}
type Watcher = now.Watcher;

interface Values {
  CallFailure: {
    readonly prototype: CallFailure;
    new (code: StatusCode, detail: string, notSent?: boolean): CallFailure;

  };
  Client: {
    readonly prototype: Client;
    new (config: ClientConfig): Client;

  };
  ClusterClient: {
    readonly prototype: ClusterClient;
    new (caller: Caller): ClusterClient;

  };
  EtcdError: {
    readonly prototype: EtcdError;
    new (code: StatusCode, message: string, row?: RpcError, status?: string): EtcdError;

  };
  KvClient: {
    readonly prototype: KvClient;
    new (caller: Caller): KvClient;

  };
  LeaseClient: {
    readonly prototype: LeaseClient;
    new (caller: Caller): LeaseClient;

  };
  MaintenanceClient: {
    readonly prototype: MaintenanceClient;
    new (caller: Caller): MaintenanceClient;

  };
  OPEN_END: Uint8Array;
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
  deleteRequest: (key: BytesLike, options?: DeleteOptions) => DeleteRangeRequest;
  describeTarget: (target: Target) => string;
  encodeDelete: (request: DeleteRangeRequest) => Uint8Array;
  encodePut: (request: PutRequest) => Uint8Array;
  encodeRange: (request: RangeRequest) => Uint8Array;
  encodeTxn: (request: TxnRequest) => Uint8Array;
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
  statusText: (code: StatusCode, detail: string) => string;
  txnRequest: (txn: Txn) => TxnRequest;
}

interface Instances {
  CallFailure: {
    readonly name: "CallFailure";
    readonly code: StatusCode;
    readonly detail: string;
    readonly notSent: boolean;
  };
  Client: {
    readonly kv: KvClient;
    readonly watch: WatchClient;
    readonly lease: LeaseClient;
    readonly cluster: ClusterClient;
    readonly maintenance: MaintenanceClient;
    readonly endpoints: string[];
    setEndpoints: (endpoints: readonly string[]) => void;
    sync: (options?: CallOptions) => Promise<void>;
    call: <I extends DescMessage, O extends DescMessage>(method: UnaryMethod<I, O>, request: MessageShape<I> | Uint8Array, options?: CallOptions) => Promise<MessageShape<O>>;
    close: () => void;
  };
  ClusterClient: {
    list: (options?: {
    serializable?: boolean;
} & CallOptions) => Promise<MembersResponse>;
    add: (peerUrls: readonly string[], options?: {
    learner?: boolean;
} & CallOptions) => Promise<MembersResponse & {
    member: Member;
}>;
    remove: (id: bigint, options?: CallOptions) => Promise<MembersResponse>;
    update: (id: bigint, peerUrls: readonly string[], options?: CallOptions) => Promise<MembersResponse>;
    promote: (id: bigint, options?: CallOptions) => Promise<MembersResponse>;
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
    physical?: boolean;
} & CallOptions) => Promise<{
    header: ResponseHeader;
}>;
  };
  LeaseClient: {
    grant: (ttl: number, options?: {
    id?: LeaseId;
} & CallOptions) => Promise<LeaseGrantResponse>;
    revoke: (id: LeaseId, options?: CallOptions) => Promise<{
    header: ResponseHeader;
}>;
    timeToLive: (id: LeaseId, options?: {
    keys?: boolean;
} & CallOptions) => Promise<LeaseTimeToLiveResponse>;
    leases: (options?: CallOptions) => Promise<{
    header: ResponseHeader;
    leases: LeaseId[];
}>;
    keepAlive: (id: LeaseId) => LeaseKeepAlive;
    keepAliveOnce: (id: LeaseId, options?: CallOptions) => Promise<KeepAliveResponse>;
    close: () => void;
  };
  LeaseKeepAlive: {
    readonly id: LeaseId;
    readonly ended: Promise<unknown>; // void there; 9cc1c08 gives the reason
    close: () => void;
    deliver: (answer: KeepAliveResponse) => void;
    [Symbol.asyncIterator]: () => AsyncGenerator<KeepAliveResponse, void>;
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
  };
  WatchCanceledError: {
    readonly name: "WatchCanceledError";
    readonly compactRevision: number;
    readonly header: ResponseHeader | undefined;
  };
  WatchClient: {
    create: (key: BytesLike, options?: WatchOptions) => Watcher;
    requestProgress: (options?: {
    requireLeader?: boolean;
}) => void;
    close: () => void;
  };
  Watcher: {
    readonly request: rpcpb.WatchCreateRequest;
    readonly options: Readonly<WatchOptions>;
    readonly isClosed: boolean;
    readonly isCongested: boolean;
    close: () => void;
    deliver: (response: WatchResponse) => void;
    fail: (error: Error) => void;
    [Symbol.asyncIterator]: () => AsyncGenerator<WatchResponse, void>;
  };
}

export type Types = [now.Alarm, now.AlarmType, now.BytesLike, now.CallFailure, now.CallOptions, now.CallSettings, now.Client, now.ClientConfig, now.ClientStream, now.ClusterClient, now.CompareOperator, now.ConnectSettings, now.Connection, now.Connector, now.DeleteOptions, now.DeleteResponse, now.EtcdError, now.FailedAttempt, now.GetChunk, now.GetOptions, now.GetResponse, now.KeepAliveResponse, now.KvClient, now.LeaseClient, now.LeaseGrantResponse, now.LeaseKeepAlive, now.LeaseTimeToLiveResponse, now.MaintenanceClient, now.Member, now.MembersResponse, now.OpResponse, now.PutOptions, now.PutResponse, now.RangeOptions, now.SnapshotChunk, now.StatusResponse, now.StreamObserver, now.Target, now.Txn, now.TxnOp, now.TxnResponse, now.UnaryMethod<never,never>, now.WatchCanceledError, now.WatchClient, now.WatchEvent, now.WatchOptions, now.WatchResponse, now.Watcher];
export const values: Values = now;
export const instances = (made: { CallFailure: now.CallFailure, Client: now.Client, ClusterClient: now.ClusterClient, EtcdError: now.EtcdError, KvClient: now.KvClient, LeaseClient: now.LeaseClient, LeaseKeepAlive: now.LeaseKeepAlive, MaintenanceClient: now.MaintenanceClient, WatchCanceledError: now.WatchCanceledError, WatchClient: now.WatchClient, Watcher: now.Watcher }): Instances => made;
