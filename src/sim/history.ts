// The types of the history that a simulated cluster run records: every client call, watch response, applied
// entry and member event. Checkers then search it for violations of etcd's guarantees. A history does not
// depend on how it was produced, so the checkers also judge real clusters and hand-written histories.
//
// Times are milliseconds of the simulation. Members do not see them, because their clocks have offset, drift
// and jumps. Keys and values are strings, because the workload is ASCII only. Members are identified by their
// place (0, 1, 2, …), which is the number of their machine. A member that is replaced gets a new place and a
// new ID.

/** The number of a machine in the simulation. */
export type Place = number;

/** One record of a key in a response or an event. */
export interface Kv {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

// -- requests -----------------------------------------------------------------------------------------------

export interface PutOp {
  readonly type: "put";
  readonly key: string;
  readonly value: string;
  readonly lease: bigint;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

/** `rangeEnd`: empty for one key, "\0" for all keys from `key` on. */
export interface DeleteOp {
  readonly type: "delete";
  readonly key: string;
  readonly rangeEnd: string;
  readonly prevKv: boolean;
}

export interface RangeOp {
  readonly type: "range";
  readonly key: string;
  readonly rangeEnd: string;
  readonly limit: number;
  /** 0: the newest revision. */
  readonly revision: number;
  /** Values of SortOrder and SortTarget in the protocol. */
  readonly sortOrder: number;
  readonly sortTarget: number;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

export interface CompareOp {
  readonly target: "version" | "create" | "mod" | "value" | "lease";
  readonly result: "=" | ">" | "<" | "!=";
  readonly key: string;
  readonly rangeEnd: string;
  /** A number for version, create and mod revision; a text for the value; a bigint for the lease. */
  readonly operand: number | string | bigint;
}

export interface TxnOp {
  readonly type: "txn";
  readonly compare: readonly CompareOp[];
  readonly success: readonly KvOp[];
  readonly failure: readonly KvOp[];
}

/** Operations inside a transaction, transactions included. */
export type KvOp = PutOp | DeleteOp | RangeOp | TxnOp;

export interface LeaseGrantOp {
  readonly type: "leaseGrant";
  /** 0: the member chooses the id. */
  readonly id: bigint;
  readonly ttl: number;
}

export interface LeaseRevokeOp {
  readonly type: "leaseRevoke";
  readonly id: bigint;
}

/** One keep-alive request on a stream of its own. */
export interface LeaseKeepAliveOp {
  readonly type: "leaseKeepAlive";
  readonly id: bigint;
}

export interface LeaseTimeToLiveOp {
  readonly type: "leaseTimeToLive";
  readonly id: bigint;
  readonly keys: boolean;
}

export interface LeaseLeasesOp {
  readonly type: "leaseLeases";
}

export interface CompactOp {
  readonly type: "compact";
  readonly revision: number;
  readonly physical: boolean;
}

export interface AlarmOp {
  readonly type: "alarm";
  readonly action: "get" | "deactivate";
  /** Member whose NOSPACE alarm is deactivated; 0 for get. */
  readonly memberId: bigint;
}

export interface DefragmentOp {
  readonly type: "defragment";
}

export interface HashKvOp {
  readonly type: "hashKv";
  readonly revision: number;
}

export interface MemberListOp {
  readonly type: "memberList";
  readonly linearizable: boolean;
}

/** A change of members by the operator. */
export interface ReconfigureOp {
  readonly type: "reconfigure";
  readonly action: "addLearner" | "promote" | "remove";
  /** 0 for a member that is to be added. */
  readonly memberId: bigint;
  /** Only for a member that is to be added. */
  readonly peerUrl: string;
}

export type Op =
  | KvOp
  | LeaseGrantOp
  | LeaseRevokeOp
  | LeaseKeepAliveOp
  | LeaseTimeToLiveOp
  | LeaseLeasesOp
  | CompactOp
  | AlarmOp
  | DefragmentOp
  | HashKvOp
  | MemberListOp
  | ReconfigureOp;

// -- responses ----------------------------------------------------------------------------------------------

/**
 * `revision` is that of the response header, or inside a transaction that of the inner header (0 without
 * one).
 */
export interface PutResult {
  readonly type: "put";
  readonly revision: number;
  readonly prevKv: Kv | undefined;
}

export interface DeleteResult {
  readonly type: "delete";
  readonly revision: number;
  readonly deleted: number;
  readonly prevKvs: readonly Kv[];
}

export interface RangeResult {
  readonly type: "range";
  readonly revision: number;
  readonly kvs: readonly Kv[];
  readonly more: boolean;
  readonly count: number;
}

export interface TxnResult {
  readonly type: "txn";
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly KvResult[];
}

export type KvResult = PutResult | DeleteResult | RangeResult | TxnResult;

export interface LeaseGrantResult {
  readonly type: "leaseGrant";
  readonly revision: number;
  readonly id: bigint;
  /** Granted seconds; may be more than requested. */
  readonly ttl: number;
}

export interface LeaseRevokeResult {
  readonly type: "leaseRevoke";
  readonly revision: number;
}

export interface LeaseKeepAliveResult {
  readonly type: "leaseKeepAlive";
  readonly revision: number;
  /** 0: no such lease. */
  readonly ttl: number;
}

export interface LeaseTimeToLiveResult {
  readonly type: "leaseTimeToLive";
  readonly revision: number;
  /** -1: no such lease. */
  readonly ttl: number;
  readonly grantedTtl: number;
  readonly keys: readonly string[];
}

export interface LeaseLeasesResult {
  readonly type: "leaseLeases";
  readonly revision: number;
  readonly ids: readonly bigint[];
}

export interface CompactResult {
  readonly type: "compact";
  readonly revision: number;
}

export interface AlarmResult {
  readonly type: "alarm";
  /** "memberId:type", sorted. */
  readonly alarms: readonly string[];
}

export interface DefragmentResult {
  readonly type: "defragment";
}

export interface HashKvResult {
  readonly type: "hashKv";
  readonly revision: number;
  readonly hash: number;
  readonly hashRevision: number;
  readonly compactRevision: number;
}

export interface MemberListResult {
  readonly type: "memberList";
  /** "id name learner?" of each member, sorted. */
  readonly members: readonly string[];
}

export interface ReconfigureResult {
  readonly type: "reconfigure";
}

export type Result =
  | KvResult
  | LeaseGrantResult
  | LeaseRevokeResult
  | LeaseKeepAliveResult
  | LeaseTimeToLiveResult
  | LeaseLeasesResult
  | CompactResult
  | AlarmResult
  | DefragmentResult
  | HashKvResult
  | MemberListResult
  | ReconfigureResult;

export type Outcome =
  | { readonly kind: "ok"; readonly result: Result }
  /** The member responded with an error. `isDefinite` means that the call had no effect, and never will. */
  | { readonly kind: "error"; readonly code: number; readonly message: string; readonly isDefinite: boolean }
  /** The client received no response. The call may have had an effect, may have one later, or never. */
  | { readonly kind: "unknown"; readonly reason: string };

/** One call of a client. */
export interface OperationRecord {
  /** Number of the call, from 0 in order of the calls. */
  readonly id: number;
  readonly client: number;
  readonly member: Place;
  readonly op: Op;
  readonly calledAt: number;
  /** When the client received `outcome`, or when it gave up. Infinity while the call is open. */
  returnedAt: number;
  outcome: Outcome;
}

// -- watches ------------------------------------------------------------------------------------------------

export interface WatchCreate {
  readonly kind: "create";
  readonly time: number;
  readonly watchId: number;
  readonly key: string;
  readonly rangeEnd: string;
  /** 0: begins with the next revision. */
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly fragment: boolean;
}

export type WatchAsk =
  | WatchCreate
  | { readonly kind: "cancel"; readonly time: number; readonly watchId: number }
  | { readonly kind: "progress"; readonly time: number };

export interface WatchEventRecord {
  readonly type: "put" | "delete";
  /** For a delete: key and modRevision only. */
  readonly kv: Kv;
  readonly prevKv: Kv | undefined;
}

export interface WatchResponseRecord {
  /** When it arrived at the client. */
  readonly time: number;
  readonly watchId: number;
  /** Revision of the header. */
  readonly revision: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly cancelReason: string;
  /** More fragments of the same response follow. */
  readonly fragment: boolean;
  readonly events: readonly WatchEventRecord[];
}

/** One watch stream. When it breaks, the client opens a new one, perhaps to another member. */
export interface WatchStreamRecord {
  readonly id: number;
  readonly client: number;
  readonly member: Place;
  readonly openedAt: number;
  /** Requests in the order in which the client sent them and the member received them. */
  readonly asks: WatchAsk[];
  readonly responses: WatchResponseRecord[];
  /** Times during which the client did not read. The last one may be open: Infinity. */
  readonly stalls: { readonly from: number; to: number }[];
  /** End of the stream. Infinity: it worked to the end of the run. */
  endedAt: number;
  endReason: "" | "client" | "member" | "network" | "server";
}

// -- members ------------------------------------------------------------------------------------------------

/** One entry of the log, as the first member applied it. */
export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  /** EntryType of the proto module. */
  readonly type: number;
  /** The encoded request. Shared with the members, so it must not be changed. */
  readonly data: Uint8Array;
  /** Hash of term, type and data. */
  readonly entryHash: number;
  /** Hash of the error, the revision and, if the plan says so, the response. */
  readonly resultHash: number;
  readonly firstAppliedAt: number;
  readonly firstAppliedBy: Place;
}

/** One entry as one member applied it. Entries without data (the first of a term) are left out. */
export interface AppliedRecord {
  readonly member: Place;
  /** Number of the member's start, from 1. */
  readonly life: number;
  readonly time: number;
  readonly index: number;
  readonly term: number;
  readonly entryHash: number;
  readonly resultHash: number;
}

export interface MemberEvent {
  readonly time: number;
  readonly member: Place;
  readonly kind:
    | "start"
    | "ready"
    | "crash"
    | "power loss"
    | "stop"
    | "fatal"
    | "start failed"
    | "pause"
    | "resume"
    | "snapshot installed"
    | "leader"
    | "not leader"
    | "sent TTLs"
    | "removed"
    | "refused";
  /** The term for leadership, the error text for failures, otherwise empty. */
  readonly detail: string;
}

export interface FaultEvent {
  readonly time: number;
  readonly kind: string;
  readonly detail: string;
}

/** The state of a member at the end of a run, when the cluster was at rest. */
export interface FinalState {
  readonly member: Place;
  readonly memberId: bigint;
  readonly appliedIndex: number;
  readonly term: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** HashKV at `revision`. */
  readonly hash: number;
  /** Members, removed ids and version. */
  readonly membership: string;
  readonly voters: readonly bigint[];
  readonly learners: readonly bigint[];
  readonly leases: readonly { readonly id: bigint; readonly ttl: number; readonly keys: readonly string[] }[];
  /** "memberId:type", sorted. */
  readonly alarms: readonly string[];
  /** All keys at `revision`. */
  readonly kvs: readonly Kv[];
  /** Counters that must be back at their baseline after all clients have left. */
  readonly resources: Readonly<Record<string, number>>;
}

/** What is known of a run before it begins. */
export interface HistorySettings {
  readonly seed: number;
  /** Members of the first configuration. */
  readonly members: number;
  readonly electionTimeoutMs: number;
  /** Every ordinary call must get its response within this time. 0: no limit. */
  readonly latencyMaxMs: number;
  readonly heartbeatIntervalMs: number;
  /** The shortest TTL that this configuration grants, in seconds. */
  readonly leaseTtlMin: number;
  readonly watchProgressIntervalMs: number;
  /** Greatest drift of a member's monotonic clock as a fraction (0.01 = 1 %), between pauses. */
  readonly clockDriftMax: number;
}

export interface History extends HistorySettings {
  readonly operations: OperationRecord[];
  readonly watches: WatchStreamRecord[];
  /** Entries by index. Entries without data are missing. */
  readonly log: Map<number, CommittedEntry>;
  /** In order of time. */
  readonly applied: AppliedRecord[];
  readonly memberEvents: MemberEvent[];
  readonly faults: FaultEvent[];
  readonly finals: FinalState[];
  /** When the faults stopped; 0 before that. */
  livenessFrom: number;
  /** Times in the liveness phase when the leader was stopped while a majority stayed connected. */
  readonly leaderlessFrom: number[];
  /** When the clients stopped and the cluster began to come to rest. */
  quietFrom: number;
  endedAt: number;
}

/** The history of a run in which nothing has happened yet. */
export function emptyHistory(settings: HistorySettings): History {
  return {
    ...settings,
    operations: [],
    watches: [],
    log: new Map(),
    applied: [],
    memberEvents: [],
    faults: [],
    finals: [],
    livenessFrom: 0,
    leaderlessFrom: [],
    quietFrom: 0,
    endedAt: 0,
  };
}
