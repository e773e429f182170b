/**
 * The API of the npm package etcd3, implemented on our client, so that a project can migrate by changing one
 * import. Start with `Etcd3`. docs/client.md lists the differences.
 * @module etcd-ts/compat/etcd3
 */

import { AuthClient, Role, User } from "./auth.js";
import { Calls, type ICallable, serviceClient } from "./calls.js";
import { MaintenanceClient } from "./maintenance.js";
import { Namespace } from "./namespace.js";
import type { IOptions } from "./options.js";

export { AuthClient, type IPermissionRequest, type IPermissionResult, Role, User } from "./auth.js";
export {
  ComparatorBuilder,
  comparator,
  compareTarget,
  DeleteBuilder,
  type ICompareTarget,
  type IOperation,
  MultiRangeBuilder,
  PutBuilder,
  RangeBuilder,
  SingleRangeBuilder,
} from "./builders.js";
export type { ICallable, IDuplexStream, IRequestStream, IResponseStream } from "./calls.js";
export { Campaign, Election, ElectionObserver } from "./election.js";
export {
  AlarmAction,
  AlarmType,
  CompareResult,
  CompareTarget,
  DowngradeAction,
  EventType,
  FilterType,
  Permission,
  SortOrder,
  SortTarget,
} from "./enums.js";
export {
  ClientClosedError,
  ClientRuntimeError,
  castGrpcError,
  castGrpcErrorMessage,
  EtcdAuthenticationFailedError,
  EtcdError,
  EtcdInvalidAuthTokenError,
  EtcdLeaseInvalidError,
  EtcdLockFailedError,
  EtcdPermissionDeniedError,
  EtcdRoleExistsError,
  EtcdRoleNotFoundError,
  EtcdRoleNotGrantedError,
  EtcdUserExistsError,
  EtcdUserNotFoundError,
  EtcdWatchStreamEnded,
  GRPCAbortedError,
  GRPCAlreadyExistsError,
  GRPCCancelledError,
  GRPCDataLossError,
  GRPCDeadlineExceededError,
  GRPCFailedPreconditionError,
  GRPCGenericError,
  GRPCInternalError,
  GRPCInvalidArgumentError,
  GRPCNotFoundError,
  GRPCNotImplementedError,
  GRPCOutOfRangeError,
  GRPCProtocolError,
  GRPCResourceExhastedError,
  GRPCUnauthenticatedError,
  GRPCUnavailableError,
  GRPCUnknownError,
  isRecoverableError,
  NotCampaigningError,
  RecoverableError,
  STMConflictError,
} from "./errors.js";
export { type ILeaseOptions, Lease, LeaseState } from "./lease.js";
export { Lock } from "./lock.js";
export { MaintenanceClient } from "./maintenance.js";
export { KVClient, LeaseClient, Namespace, WatchClient } from "./namespace.js";
export type { CallContext, CallOptionsFactory, GrpcCallOptions, IOptions } from "./options.js";
export { type Rangable, Range } from "./range.js";
export { type ISTMOptions, Isolation, SoftwareTransaction } from "./stm.js";
export {
  type IAlarmMember,
  type IAlarmRequest,
  type IAlarmResponse,
  type IAuthDisableRequest,
  type IAuthDisableResponse,
  type IAuthEnableRequest,
  type IAuthEnableResponse,
  type IAuthenticateRequest,
  type IAuthenticateResponse,
  type IAuthRoleAddRequest,
  type IAuthRoleAddResponse,
  type IAuthRoleDeleteRequest,
  type IAuthRoleDeleteResponse,
  type IAuthRoleGetRequest,
  type IAuthRoleGetResponse,
  type IAuthRoleGrantPermissionRequest,
  type IAuthRoleGrantPermissionResponse,
  type IAuthRoleListRequest,
  type IAuthRoleListResponse,
  type IAuthRoleRevokePermissionRequest,
  type IAuthRoleRevokePermissionResponse,
  type IAuthStatusRequest,
  type IAuthStatusResponse,
  type IAuthUserAddRequest,
  type IAuthUserAddResponse,
  type IAuthUserChangePasswordRequest,
  type IAuthUserChangePasswordResponse,
  type IAuthUserDeleteRequest,
  type IAuthUserDeleteResponse,
  type IAuthUserGetRequest,
  type IAuthUserGetResponse,
  type IAuthUserGrantRoleRequest,
  type IAuthUserGrantRoleResponse,
  type IAuthUserListRequest,
  type IAuthUserListResponse,
  type IAuthUserRevokeRoleRequest,
  type IAuthUserRevokeRoleResponse,
  type ICompactionRequest,
  type ICompactionResponse,
  type ICompare,
  type IDefragmentRequest,
  type IDefragmentResponse,
  type IDeleteRangeRequest,
  type IDeleteRangeResponse,
  type IDowngradeInfo,
  type IDowngradeRequest,
  type IDowngradeResponse,
  type IDowngradeVersionTestRequest,
  type IEvent,
  type IHashKVRequest,
  type IHashKVResponse,
  type IHashRequest,
  type IHashResponse,
  type IKeyValue,
  type ILeaseCheckpoint,
  type ILeaseCheckpointRequest,
  type ILeaseCheckpointResponse,
  type ILeaseGrantRequest,
  type ILeaseGrantResponse,
  type ILeaseKeepAliveRequest,
  type ILeaseKeepAliveResponse,
  type ILeaseLeasesRequest,
  type ILeaseLeasesResponse,
  type ILeaseRevokeRequest,
  type ILeaseRevokeResponse,
  type ILeaseStatus,
  type ILeaseTimeToLiveRequest,
  type ILeaseTimeToLiveResponse,
  type IMember,
  type IMemberAddRequest,
  type IMemberAddResponse,
  type IMemberListRequest,
  type IMemberListResponse,
  type IMemberPromoteRequest,
  type IMemberPromoteResponse,
  type IMemberRemoveRequest,
  type IMemberRemoveResponse,
  type IMemberUpdateRequest,
  type IMemberUpdateResponse,
  type IMoveLeaderRequest,
  type IMoveLeaderResponse,
  type IPermission,
  type IPutRequest,
  type IPutResponse,
  type IRangeRequest,
  type IRangeResponse,
  type IRangeStreamResponse,
  type IRequestOp,
  type IResponseHeader,
  type IResponseOp,
  type IRole,
  type ISnapshotRequest,
  type ISnapshotResponse,
  type IStatusRequest,
  type IStatusResponse,
  type ITxnRequest,
  type ITxnResponse,
  type IUser,
  type IUserAddOptions,
  type IWatchCancelRequest,
  type IWatchCreateRequest,
  type IWatchProgressRequest,
  type IWatchRequest,
  type IWatchResponse,
  type Methods,
  type ServiceName,
  Services,
  type Streams,
} from "./types.js";
export { WatchBuilder, Watcher } from "./watch.js";

/** The RPCs of etcd's Cluster service, with one method for each. It is available as `client.cluster`. */
export class ClusterClient extends serviceClient("Cluster") {}

/**
 * A client with the API of the etcd3 package.
 *
 * ```ts
 * const client = new Etcd3({ hosts: "127.0.0.1:2379" });
 * await client.put("greeting").value("hello");
 * console.log(await client.get("greeting").string());
 * ```
 */
export class Etcd3 extends Namespace {
  /** The RPCs of the Auth service. */
  readonly auth: AuthClient = new AuthClient(this.calls);
  /** The RPCs of the Maintenance service. */
  readonly maintenance: MaintenanceClient = new MaintenanceClient(this.calls);
  /** The RPCs of the Cluster service. */
  readonly cluster: ClusterClient = new ClusterClient(this.calls);

  constructor(options: IOptions = {}) {
    super(new Calls(options), Buffer.alloc(0));
  }

  /** Lists all roles. */
  async getRoles(): Promise<Role[]> {
    const { roles } = await this.auth.roleList();
    return roles.map((name) => this.role(name));
  }
  /** Returns an object that manages the role with this name. The role need not exist yet. */
  role(name: string): Role {
    return new Role(this.auth, name);
  }
  /** Lists all users. */
  async getUsers(): Promise<User[]> {
    const { users } = await this.auth.userList();
    return users.map((name) => this.user(name));
  }
  /** Returns an object that manages the user with this name. The user need not exist yet. */
  user(name: string): User {
    return new User(this.auth, name);
  }

  /** Sends calls to `callable` instead of the server, until `unmock` is called. */
  mock<T extends Partial<ICallable>>(callable: T): T {
    this.calls.mock(callable);
    return callable;
  }
  /** Sends calls to the server again, after `mock`. */
  unmock(): void {
    this.calls.mock(undefined);
  }

  /** Closes the client and its connections. */
  close(): void {
    this.calls.close();
  }
}
