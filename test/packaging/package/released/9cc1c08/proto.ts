// The exports of etcd-ts/proto in release 9cc1c08, with the types that they had there.

import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import * as now from "etcd-ts/proto";

type WireWriter = any;

type Compare = now.Compare;
type ConfChange = now.ConfChange;
type ConfChangeSingle = now.ConfChangeSingle;
type ConfChangeTransition = now.ConfChangeTransition;
type ConfChangeType = now.ConfChangeType;
type ConfChangeV2 = now.ConfChangeV2;
type ConfState = now.ConfState;
type DeleteRangeRequest = now.DeleteRangeRequest;
type Entry = now.Entry;
type EntryOutcome = now.EntryOutcome;
type EntryType = now.EntryType;
type EventType = now.EventType;
type HardState = now.HardState;
type KeyValue = now.KeyValue;
type LeaseId = bigint;
type MemberId = bigint;
type MessageType = now.MessageType;
type ParsedRequest = now.ParsedRequest;
type PutHead = now.PutHead;
type PutRequest = now.PutRequest;
interface PutShape {
    readonly keyLength: number;
    readonly valueLength: number;
    readonly lease: LeaseId;
    readonly ignoreValue: boolean;
    readonly ignoreLease: boolean;
}
type RaftMessage = now.RaftMessage;
type RangeRequest = now.RangeRequest;
type RequestOp = RangeRequest | PutRequest | DeleteRangeRequest | TxnRequest | undefined;
type ResponseHeader = now.ResponseHeader;
interface RpcError {
    readonly name: string;
    readonly code: StatusCode;
    readonly message: string;
}
type Snapshot = now.Snapshot;
type StatusCode = now.StatusCode;
type TxnRequest = now.TxnRequest;
import authpb = now.authpb;
import electionpb = now.electionpb;
import healthpb = now.healthpb;
import internalpb = now.internalpb;
import leasepb = now.leasepb;
import lockpb = now.lockpb;
import membershippb = now.membershippb;
import mvccpb = now.mvccpb;
import raftpb = now.raftpb;
import reflectionalphapb = now.reflectionalphapb;
import reflectionpb = now.reflectionpb;
import rpcpb = now.rpcpb;
import serverpb = now.serverpb;
import snappb = now.snappb;
import walpb = now.walpb;

interface Values {
  API_VERSION: "3.7";
  CLUSTER_VERSION: "3.7.0";
  Compare: {
    readonly prototype: Compare;
    new (): Compare;

  };
  CompareResult: {
    readonly Equal: 0;
    readonly Greater: 1;
    readonly Less: 2;
    readonly NotEqual: 3;
};
  CompareTarget: {
    readonly Version: 0;
    readonly Create: 1;
    readonly Mod: 2;
    readonly Value: 3;
    readonly Lease: 4;
};
  ConfChange: {
    readonly prototype: ConfChange;
    new (id: bigint, type: ConfChangeType, nodeId: MemberId, context?: Uint8Array): ConfChange;

  };
  ConfChangeSingle: {
    readonly prototype: ConfChangeSingle;
    new (type: ConfChangeType, nodeId: MemberId): ConfChangeSingle;

  };
  ConfChangeTransition: {
    readonly Auto: 0;
    readonly JointImplicit: 1;
    readonly JointExplicit: 2;
};
  ConfChangeType: {
    readonly AddNode: 0;
    readonly RemoveNode: 1;
    readonly UpdateNode: 2;
    readonly AddLearnerNode: 3;
};
  ConfChangeV2: {
    readonly prototype: ConfChangeV2;
    new (transition?: ConfChangeTransition, changes?: readonly ConfChangeSingle[], context?: Uint8Array): ConfChangeV2;

  };
  ConfState: {
    readonly prototype: ConfState;
    new (voters?: readonly MemberId[], learners?: readonly MemberId[], votersOutgoing?: readonly MemberId[], learnersNext?: readonly MemberId[], autoLeave?: boolean): ConfState;

  };
  DeleteRangeRequest: {
    readonly prototype: DeleteRangeRequest;
    new (): DeleteRangeRequest;

  };
  ETCD_VERSION: string; // "3.7.4" there; it follows etcd's patch releases
  Entry: {
    readonly prototype: Entry;
    new (term?: number, index?: number, type?: EntryType, data?: Uint8Array): Entry;

  };
  EntryOutcome: {
    readonly prototype: EntryOutcome;
    new (body: WireWriter): EntryOutcome;

  };
  EntryType: {
    readonly Normal: 0;
    readonly ConfChange: 1;
    readonly ConfChangeV2: 2;
};
  ErrAuthFailed: RpcError;
  ErrAuthNotEnabled: RpcError;
  ErrAuthOldRevision: RpcError;
  ErrBadLeaderTransferee: RpcError;
  ErrCanceled: RpcError;
  ErrClusterIDMismatch: RpcError;
  ErrClusterVersionUnavailable: RpcError;
  ErrCompacted: RpcError;
  ErrCorrupt: RpcError;
  ErrDeadlineExceeded: RpcError;
  ErrDowngradeInProcess: RpcError;
  ErrDuplicateKey: RpcError;
  ErrEmptyKey: RpcError;
  ErrFutureRev: RpcError;
  ErrInvalidAuthMgmt: RpcError;
  ErrInvalidAuthToken: RpcError;
  ErrInvalidClientAPIVersion: RpcError;
  ErrInvalidDowngradeTargetVersion: RpcError;
  ErrInvalidSortOption: RpcError;
  ErrKeyNotFound: RpcError;
  ErrLeaderChanged: RpcError;
  ErrLearnerNotReady: RpcError;
  ErrLeaseExist: RpcError;
  ErrLeaseNotFound: RpcError;
  ErrLeaseProvided: RpcError;
  ErrLeaseTTLTooLarge: RpcError;
  ErrMemberBadURLs: RpcError;
  ErrMemberExist: RpcError;
  ErrMemberNotEnoughStarted: RpcError;
  ErrMemberNotFound: RpcError;
  ErrMemberNotLearner: RpcError;
  ErrNoInflightDowngrade: RpcError;
  ErrNoLeader: RpcError;
  ErrNoPasswordUser: RpcError;
  ErrNoSpace: RpcError;
  ErrNotCapable: RpcError;
  ErrNotLeader: RpcError;
  ErrNotSupportedForLearner: RpcError;
  ErrPasswordTooLong: RpcError;
  ErrPeerURLExist: RpcError;
  ErrPermissionDenied: RpcError;
  ErrPermissionNotGiven: RpcError;
  ErrPermissionNotGranted: RpcError;
  ErrRequestTooLarge: RpcError;
  ErrRequestTooManyRequests: RpcError;
  ErrRoleAlreadyExist: RpcError;
  ErrRoleEmpty: RpcError;
  ErrRoleNotFound: RpcError;
  ErrRoleNotGranted: RpcError;
  ErrRootRoleNotExist: RpcError;
  ErrRootUserNotExist: RpcError;
  ErrStopped: RpcError;
  ErrTimeout: RpcError;
  ErrTimeoutDueToConnectionLost: RpcError;
  ErrTimeoutDueToLeaderFail: RpcError;
  ErrTimeoutWaitAppliedIndex: RpcError;
  ErrTokenVerifyOnly: RpcError;
  ErrTooManyLearners: RpcError;
  ErrTooManyOps: RpcError;
  ErrUnhealthy: RpcError;
  ErrUserAlreadyExist: RpcError;
  ErrUserEmpty: RpcError;
  ErrUserNotFound: RpcError;
  ErrValueProvided: RpcError;
  ErrWatchCanceled: RpcError;
  ErrWrongDowngradeVersionFormat: RpcError;
  EventType: {
    readonly Put: 0;
    readonly Delete: 1;
};
  HardState: {
    readonly prototype: HardState;
    new (term?: number, vote?: MemberId, commit?: number): HardState;

  };
  KeyValue: {
    readonly prototype: KeyValue;
    new (): KeyValue;

  };
  MESSAGE_TYPE_NAMES: readonly string[];
  MessageType: {
    readonly Hup: 0;
    readonly Beat: 1;
    readonly Prop: 2;
    readonly App: 3;
    readonly AppResp: 4;
    readonly Vote: 5;
    readonly VoteResp: 6;
    readonly Snap: 7;
    readonly Heartbeat: 8;
    readonly HeartbeatResp: 9;
    readonly Unreachable: 10;
    readonly SnapStatus: 11;
    readonly CheckQuorum: 12;
    readonly TransferLeader: 13;
    readonly TimeoutNow: 14;
    readonly ReadIndex: 15;
    readonly ReadIndexResp: 16;
    readonly PreVote: 17;
    readonly PreVoteResp: 18;
    readonly StorageAppend: 19;
    readonly StorageAppendResp: 20;
    readonly StorageApply: 21;
    readonly StorageApplyResp: 22;
    readonly ForgetLeader: 23;
};
  NO_ENTRIES: readonly Entry[];
  NO_LEASE: LeaseId;
  NO_MEMBER: MemberId;
  NO_MESSAGES: readonly RaftMessage[];
  Operation: {
    readonly None: 0;
    readonly Range: 3;
    readonly Put: 4;
    readonly DeleteRange: 5;
    readonly Txn: 6;
    readonly Compaction: 7;
    readonly LeaseGrant: 8;
    readonly LeaseRevoke: 9;
    readonly Alarm: 10;
    readonly LeaseCheckpoint: 11;
    readonly AuthEnable: 1000;
    readonly AuthDisable: 1011;
    readonly Authenticate: 1012;
    readonly AuthStatus: 1013;
    readonly AuthUserAdd: 1100;
    readonly AuthUserDelete: 1101;
    readonly AuthUserGet: 1102;
    readonly AuthUserChangePassword: 1103;
    readonly AuthUserGrantRole: 1104;
    readonly AuthUserRevokeRole: 1105;
    readonly AuthUserList: 1106;
    readonly AuthRoleList: 1107;
    readonly AuthRoleAdd: 1200;
    readonly AuthRoleDelete: 1201;
    readonly AuthRoleGet: 1202;
    readonly AuthRoleGrantPermission: 1203;
    readonly AuthRoleRevokePermission: 1204;
    readonly ClusterVersionSet: 1300;
    readonly ClusterMemberAttrSet: 1301;
    readonly DowngradeInfoSet: 1302;
    readonly DowngradeVersionTest: 9900;
    readonly V2Request: -1;
};
  ParsedRequest: {
    readonly prototype: ParsedRequest;
    new (): ParsedRequest;

  };
  PutHead: {
    readonly prototype: PutHead;
    new (): PutHead;

  };
  PutRequest: {
    readonly prototype: PutRequest;
    new (): PutRequest;

  };
  RPC_ERRORS: readonly RpcError[];
  RaftMessage: {
    readonly prototype: RaftMessage;
    new (type?: MessageType): RaftMessage;

  };
  RangeRequest: {
    readonly prototype: RangeRequest;
    new (): RangeRequest;

  };
  ResponseHeader: {
    readonly prototype: ResponseHeader;
    new (): ResponseHeader;

  };
  STATUS_NAMES: readonly string[];
  Snapshot: {
    readonly prototype: Snapshot;
    new (index?: number, term?: number, confState?: ConfState, data?: Uint8Array): Snapshot;

  };
  SortOrder: {
    readonly None: 0;
    readonly Ascend: 1;
    readonly Descend: 2;
};
  SortTarget: {
    readonly Key: 0;
    readonly Version: 1;
    readonly Create: 2;
    readonly Mod: 3;
    readonly Value: 4;
};
  StatusCode: {
    readonly OK: 0;
    readonly Canceled: 1;
    readonly Unknown: 2;
    readonly InvalidArgument: 3;
    readonly DeadlineExceeded: 4;
    readonly NotFound: 5;
    readonly AlreadyExists: 6;
    readonly PermissionDenied: 7;
    readonly ResourceExhausted: 8;
    readonly FailedPrecondition: 9;
    readonly Aborted: 10;
    readonly OutOfRange: 11;
    readonly Unimplemented: 12;
    readonly Internal: 13;
    readonly Unavailable: 14;
    readonly DataLoss: 15;
    readonly Unauthenticated: 16;
};
  TxnRequest: {
    readonly prototype: TxnRequest;
    new (): TxnRequest;

  };
  authpb: typeof now.authpb;
  confStateJson: (state: ConfState) => string;
  decodeConfChange: (buf: Uint8Array, start?: number, end?: number) => ConfChange;
  decodeConfChangeV2: (buf: Uint8Array, start?: number, end?: number) => ConfChangeV2;
  decodeConfState: (buf: Uint8Array, start?: number, end?: number) => ConfState;
  decodeDeleteRangeRequest: (buf: Uint8Array, start?: number, end?: number, into?: DeleteRangeRequest) => DeleteRangeRequest;
  decodeEntry: (buf: Uint8Array, start?: number, end?: number) => Entry;
  decodeHardState: (buf: Uint8Array, start?: number, end?: number) => HardState;
  decodeKeyValue: (buf: Uint8Array, start?: number, end?: number) => KeyValue;
  decodeMessage: (buf: Uint8Array, start?: number, end?: number, isResponse?: boolean) => RaftMessage;
  decodePutHead: (buf: Uint8Array, start: number, end: number, into: PutHead) => PutHead;
  decodePutRequest: (buf: Uint8Array, start?: number, end?: number, into?: PutRequest) => PutRequest;
  decodeRangeRequest: (buf: Uint8Array, start?: number, end?: number, into?: RangeRequest) => RangeRequest;
  decodeSnapshot: (buf: Uint8Array, start?: number, end?: number) => Snapshot;
  decodeTxnRequest: (buf: Uint8Array, start?: number, end?: number, partsMax?: number) => TxnRequest | undefined;
  electionpb: typeof now.electionpb;
  encodeCaller: (username: string, authRevision: number) => Uint8Array;
  encodeConfChange: (w: WireWriter, change: ConfChange) => void;
  encodeConfChangeV2: (w: WireWriter, change: ConfChangeV2) => void;
  encodeConfState: (w: WireWriter, state: ConfState) => void;
  encodeDeleteRangeRequest: (w: WireWriter, q: DeleteRangeRequest) => void;
  encodeEntry: (w: WireWriter, entry: Entry) => void;
  encodeHardState: (w: WireWriter, state: HardState) => void;
  encodeKeyValue: (w: WireWriter, kv: KeyValue) => void;
  encodeMessage: (w: WireWriter, m: RaftMessage) => void;
  encodePutRequest: (w: WireWriter, q: PutRequest) => void;
  encodeRangeRequest: (w: WireWriter, q: RangeRequest) => void;
  encodeSnapshot: (w: WireWriter, snapshot: Snapshot) => void;
  entrySize: (entry: Entry) => number;
  headerMessage: (header: ResponseHeader) => rpcpb.ResponseHeader;
  healthpb: typeof now.healthpb;
  internalpb: typeof now.internalpb;
  keyValueMessage: (kv: KeyValue) => mvccpb.KeyValue;
  leasepb: typeof now.leasepb;
  lockpb: typeof now.lockpb;
  membershippb: typeof now.membershippb;
  messageBytes: <Desc extends DescMessage>(schema: Desc, fields: MessageInitShape<Desc>) => Uint8Array;
  messageTooLarge: (bytes: number, bytesMax: number) => RpcError;
  mvccpb: typeof now.mvccpb;
  parseConfState: (text: string) => ConfState;
  parseRequest: (data: Uint8Array, into: ParsedRequest) => void;
  raftpb: typeof now.raftpb;
  reflectionalphapb: typeof now.reflectionalphapb;
  reflectionpb: typeof now.reflectionpb;
  rpcpb: typeof now.rpcpb;
  serverpb: typeof now.serverpb;
  snappb: typeof now.snappb;
  walpb: typeof now.walpb;
  withoutMisreadFields: (desc: DescMessage, bytes: Uint8Array) => Uint8Array;
  wrapRequest: (prefix: number, counter: number, caller: Uint8Array, field: number, buf: Uint8Array, start: number, end: number) => Uint8Array;
  writeResponseHeader: (w: WireWriter, header: ResponseHeader) => void;
  writeRevisionHeader: (w: WireWriter, revision: number) => void;
}

interface Instances {
  Compare: {
    result: number;
    target: number;
    key: Uint8Array;
    rangeEnd: Uint8Array;
    unionField: number;
    version: number;
    createRevision: number;
    modRevision: number;
    value: Uint8Array;
    lease: LeaseId;
  };
  ConfChange: {
    id: bigint;
    type: ConfChangeType;
    nodeId: MemberId;
    context: Uint8Array;
  };
  ConfChangeSingle: {
    type: ConfChangeType;
    nodeId: MemberId;
  };
  ConfChangeV2: {
    transition: ConfChangeTransition;
    changes: readonly ConfChangeSingle[];
    context: Uint8Array;
  };
  ConfState: {
    voters: readonly MemberId[];
    learners: readonly MemberId[];
    votersOutgoing: readonly MemberId[];
    learnersNext: readonly MemberId[];
    autoLeave: boolean;
  };
  DeleteRangeRequest: {
    key: Uint8Array;
    rangeEnd: Uint8Array;
    prevKv: boolean;
  };
  Entry: {
    term: number;
    index: number;
    type: EntryType;
    data: Uint8Array;
  };
  EntryOutcome: {
    error: RpcError | undefined;
    revision: number;
    wantsBody: boolean;
    changesMore: boolean;
    beganMs: number;
    readonly body: WireWriter;
    reset: (wantsBody: boolean, beganMs: number) => void;
  };
  HardState: {
    term: number;
    vote: MemberId;
    commit: number;
  };
  KeyValue: {
    key: Uint8Array;
    createRevision: number;
    modRevision: number;
    version: number;
    value: Uint8Array;
    lease: LeaseId;
  };
  ParsedRequest: {
    prefix: number;
    counter: number;
    username: string;
    authRevision: number;
    field: number;
    start: number;
    end: number;
  };
  PutHead: {
    keyLength: number;
    valueLength: number;
    lease: LeaseId;
    ignoreValue: boolean;
    ignoreLease: boolean;
  };
  PutRequest: {
    key: Uint8Array;
    value: Uint8Array;
    lease: LeaseId;
    prevKv: boolean;
    ignoreValue: boolean;
    ignoreLease: boolean;
    readonly keyLength: number;
    readonly valueLength: number;
  };
  RaftMessage: {
    type: MessageType;
    to: MemberId;
    from: MemberId;
    term: number;
    logTerm: number;
    index: number;
    entries: readonly Entry[];
    commit: number;
    vote: MemberId;
    snapshot: Snapshot | undefined;
    reject: boolean;
    rejectHint: number;
    context: Uint8Array;
    responses: readonly RaftMessage[];
  };
  RangeRequest: {
    key: Uint8Array;
    rangeEnd: Uint8Array;
    limit: number;
    revision: number;
    sortOrder: number;
    sortTarget: number;
    serializable: boolean;
    keysOnly: boolean;
    countOnly: boolean;
    minModRevision: number;
    maxModRevision: number;
    minCreateRevision: number;
    maxCreateRevision: number;
  };
  ResponseHeader: {
    clusterId: bigint;
    memberId: bigint;
    revision: number;
    raftTerm: number;
  };
  Snapshot: {
    index: number;
    term: number;
    confState: ConfState;
    data: Uint8Array;
  };
  TxnRequest: {
    compare: Compare[];
    success: RequestOp[];
    failure: RequestOp[];
  };
}

export type Types = [now.Compare, now.ConfChange, now.ConfChangeSingle, now.ConfChangeTransition, now.ConfChangeType, now.ConfChangeV2, now.ConfState, now.DeleteRangeRequest, now.Entry, now.EntryOutcome, now.EntryType, now.EventType, now.HardState, now.KeyValue, now.LeaseId, now.MemberId, now.MessageType, now.ParsedRequest, now.PutHead, now.PutRequest, now.PutShape, now.RaftMessage, now.RangeRequest, now.RequestOp, now.ResponseHeader, now.RpcError, now.Snapshot, now.StatusCode, now.TxnRequest];
export const values: Values = now;
export const instances = (made: { Compare: now.Compare, ConfChange: now.ConfChange, ConfChangeSingle: now.ConfChangeSingle, ConfChangeV2: now.ConfChangeV2, ConfState: now.ConfState, DeleteRangeRequest: now.DeleteRangeRequest, Entry: now.Entry, EntryOutcome: now.EntryOutcome, HardState: now.HardState, KeyValue: now.KeyValue, ParsedRequest: now.ParsedRequest, PutHead: now.PutHead, PutRequest: now.PutRequest, RaftMessage: now.RaftMessage, RangeRequest: now.RangeRequest, ResponseHeader: now.ResponseHeader, Snapshot: now.Snapshot, TxnRequest: now.TxnRequest }): Instances => made;
