/**
 * The client library, which is also published as `etcd-ts/client`. Start with `Client`. It balances calls
 * over the endpoints, retries what is safe to retry, resumes watches and keeps leases alive.
 * @module etcd-ts
 */

export { utf8Text } from "#base";
export { KeyValue, StatusCode } from "#proto";
export { AuthClient, type Permission, type PermissionType } from "./auth.js";
export { byKey, type Formats, type KeyedCodec } from "./by-key.js";
export type { BytesLike } from "./check.js";
export { Client, Session, type SessionLease, type ViewOptions } from "./client.js";
export { ClusterClient, type Member, type MembersResponse } from "./cluster.js";
export { bytes, type Codec, json, text } from "./codec.js";
export type {
  CallOptions,
  ClientConfig,
  ClientConfigWithText,
  FailedAttempt,
  GivenCredentials,
} from "./config.js";
export {
  type DiscoveredEndpoint,
  type DiscoverOptions,
  discoverEndpoints,
  verifiedEndpoints,
} from "./discover.js";
export { EtcdError, WatchCanceledError } from "./errors.js";
export { type GetChunk, KvClient, op, type TtlOptions } from "./kv.js";
export type { DeleteResponse, GetResponse, OpResponse, PutResponse, TxnResponse } from "./kv-messages.js";
export { LeaseClient, type LeaseGrantResponse, type LeaseTimeToLiveResponse } from "./lease.js";
export type { KeepAliveResponse, LeaseKeepAlive } from "./lease-keeper.js";
export {
  type Alarm,
  type AlarmType,
  MaintenanceClient,
  type SnapshotChunk,
  type StatusResponse,
} from "./maintenance.js";
export type { WatchEvent } from "./messages.js";
export type { ObservedCall } from "./observed-call.js";
// These are also in "etcd-ts/parts".
export {
  type Caller,
  CallFailure,
  type CallSettings,
  type ClientStream,
  type Connection,
  type Connector,
  type ConnectSettings,
  connectionOptions,
  createCaller,
  decodeDeleteResponse,
  decodeGetResponse,
  decodePutResponse,
  decodeTxnResponse,
  deleteRequest,
  describeTarget,
  dialTimeoutOfFlag,
  encodeDelete,
  encodePut,
  encodeRange,
  encodeTxn,
  fetchPage,
  isTooLarge,
  keepaliveOfFlag,
  OPEN_END,
  type Page,
  type Pem,
  pagesOf,
  parseEndpoint,
  pathOf,
  prefixEnd,
  putRequest,
  rangeOf,
  rangeRequest,
  rangeResponseIn,
  rpcConnector,
  type StreamObserver,
  statusText,
  type Target,
  type TlsOptions,
  txnRequest,
  type UnaryMethod,
  whenAborted,
} from "./parts.js";
export type { DeleteOptions, GetOptions, PutOptions, RangeOptions, SortOptions } from "./range.js";
export type { Change } from "./recipes/change.js";
export type { HeldOptions, WaitOptions } from "./recipes/claim.js";
export { Election, type Leader, Leadership } from "./recipes/election.js";
export type { HoldOptions, LockOptions } from "./recipes/hold.js";
export { type MirrorOptions, mirror } from "./recipes/mirror.js";
export { Lock, Mutex, type MutexOptions } from "./recipes/mutex.js";
export { type ChangesOptions, Namespace } from "./recipes/namespace.js";
export { Registration } from "./recipes/register.js";
export type { SessionOptions } from "./recipes/session.js";
export { type LeaseOptions, Transaction, type TransactionOptions } from "./recipes/transaction.js";
export { type KeyedView, View } from "./recipes/view.js";
export type { JobCounts } from "./recipes/work/counts.js";
export type { EnqueueOptions } from "./recipes/work/enqueue.js";
export type { FailedJob, FailedJobsOptions } from "./recipes/work/failed-jobs.js";
export {
  type JobContext,
  type JobHandler,
  PermanentJobError,
  type WorkOptions,
} from "./recipes/work/rules.js";
export type { StandardSchema } from "./schema.js";
export type { ShutdownOptions } from "./shutdown.js";
export type { ConnectionStatus } from "./status.js";
export { type CompareOperator, compare, type Txn, type TxnOp } from "./txn.js";
export { WatchClient } from "./watch.js";
export { Watcher, type WatchOptions, type WatchResponse } from "./watcher.js";
