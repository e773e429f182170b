// Type aliases that give etcd's messages, services and methods the names that the npm package etcd3 exports.

import type { DescMessage, DescService, MessageShape } from "@bufbuild/protobuf";
import { type authpb, type mvccpb, rpcpb } from "#proto";
import type { Request, Response } from "./messages.js";

export type { IResponseHeader } from "./messages.js";
export type IRangeRequest = Request<rpcpb.RangeRequest>;
export type IRangeResponse = Response<rpcpb.RangeResponse>;
export type IPutRequest = Request<rpcpb.PutRequest>;
export type IPutResponse = Response<rpcpb.PutResponse>;
export type IDeleteRangeRequest = Request<rpcpb.DeleteRangeRequest>;
export type IDeleteRangeResponse = Response<rpcpb.DeleteRangeResponse>;
export type IRequestOp = Request<rpcpb.RequestOp>;
export type IResponseOp = Response<rpcpb.ResponseOp>;
export type ICompare = Request<rpcpb.Compare>;
export type ITxnRequest = Request<rpcpb.TxnRequest>;
export type ITxnResponse = Response<rpcpb.TxnResponse>;
export type ICompactionRequest = Request<rpcpb.CompactionRequest>;
export type ICompactionResponse = Response<rpcpb.CompactionResponse>;
export type IHashRequest = Request<rpcpb.HashRequest>;
export type IHashKVRequest = Request<rpcpb.HashKVRequest>;
export type IHashKVResponse = Response<rpcpb.HashKVResponse>;
export type IHashResponse = Response<rpcpb.HashResponse>;
export type ISnapshotRequest = Request<rpcpb.SnapshotRequest>;
export type ISnapshotResponse = Response<rpcpb.SnapshotResponse>;
export type IWatchRequest = Request<rpcpb.WatchRequest>;
export type IWatchCreateRequest = Request<rpcpb.WatchCreateRequest>;
export type IWatchCancelRequest = Request<rpcpb.WatchCancelRequest>;
export type IWatchProgressRequest = Request<rpcpb.WatchProgressRequest>;
export type IWatchResponse = Response<rpcpb.WatchResponse>;
export type ILeaseGrantRequest = Request<rpcpb.LeaseGrantRequest>;
export type ILeaseGrantResponse = Response<rpcpb.LeaseGrantResponse>;
export type ILeaseRevokeRequest = Request<rpcpb.LeaseRevokeRequest>;
export type ILeaseRevokeResponse = Response<rpcpb.LeaseRevokeResponse>;
export type ILeaseCheckpoint = Request<rpcpb.LeaseCheckpoint>;
export type ILeaseCheckpointRequest = Request<rpcpb.LeaseCheckpointRequest>;
export type ILeaseCheckpointResponse = Request<rpcpb.LeaseCheckpointResponse>;
export type ILeaseKeepAliveRequest = Request<rpcpb.LeaseKeepAliveRequest>;
export type ILeaseKeepAliveResponse = Response<rpcpb.LeaseKeepAliveResponse>;
export type ILeaseTimeToLiveRequest = Request<rpcpb.LeaseTimeToLiveRequest>;
export type ILeaseTimeToLiveResponse = Response<rpcpb.LeaseTimeToLiveResponse>;
export type ILeaseLeasesRequest = Request<rpcpb.LeaseLeasesRequest>;
export type ILeaseStatus = Response<rpcpb.LeaseStatus>;
export type ILeaseLeasesResponse = Response<rpcpb.LeaseLeasesResponse>;
export type IMember = Response<rpcpb.Member>;
export type IMemberAddRequest = Request<rpcpb.MemberAddRequest>;
export type IMemberAddResponse = Response<rpcpb.MemberAddResponse>;
export type IMemberRemoveRequest = Request<rpcpb.MemberRemoveRequest>;
export type IMemberRemoveResponse = Response<rpcpb.MemberRemoveResponse>;
export type IMemberUpdateRequest = Request<rpcpb.MemberUpdateRequest>;
export type IMemberUpdateResponse = Response<rpcpb.MemberUpdateResponse>;
export type IMemberListRequest = Request<rpcpb.MemberListRequest>;
export type IMemberListResponse = Response<rpcpb.MemberListResponse>;
export type IMemberPromoteRequest = Request<rpcpb.MemberPromoteRequest>;
export type IMemberPromoteResponse = Response<rpcpb.MemberPromoteResponse>;
export type IDefragmentRequest = Request<rpcpb.DefragmentRequest>;
export type IDefragmentResponse = Response<rpcpb.DefragmentResponse>;
export type IMoveLeaderRequest = Request<rpcpb.MoveLeaderRequest>;
export type IMoveLeaderResponse = Response<rpcpb.MoveLeaderResponse>;
export type IAlarmRequest = Request<rpcpb.AlarmRequest>;
export type IAlarmMember = Response<rpcpb.AlarmMember>;
export type IAlarmResponse = Response<rpcpb.AlarmResponse>;
export type IDowngradeRequest = Request<rpcpb.DowngradeRequest>;
export type IDowngradeResponse = Response<rpcpb.DowngradeResponse>;
export type IDowngradeVersionTestRequest = Request<rpcpb.DowngradeVersionTestRequest>;
export type IStatusRequest = Request<rpcpb.StatusRequest>;
export type IStatusResponse = Response<rpcpb.StatusResponse>;
export type IDowngradeInfo = Response<rpcpb.DowngradeInfo>;
export type IAuthEnableRequest = Request<rpcpb.AuthEnableRequest>;
export type IAuthDisableRequest = Request<rpcpb.AuthDisableRequest>;
export type IAuthStatusRequest = Request<rpcpb.AuthStatusRequest>;
export type IAuthenticateRequest = Request<rpcpb.AuthenticateRequest>;
export type IAuthUserAddRequest = Request<rpcpb.AuthUserAddRequest>;
export type IAuthUserGetRequest = Request<rpcpb.AuthUserGetRequest>;
export type IAuthUserDeleteRequest = Request<rpcpb.AuthUserDeleteRequest>;
export type IAuthUserChangePasswordRequest = Request<rpcpb.AuthUserChangePasswordRequest>;
export type IAuthUserGrantRoleRequest = Request<rpcpb.AuthUserGrantRoleRequest>;
export type IAuthUserRevokeRoleRequest = Request<rpcpb.AuthUserRevokeRoleRequest>;
export type IAuthRoleAddRequest = Request<rpcpb.AuthRoleAddRequest>;
export type IAuthRoleGetRequest = Request<rpcpb.AuthRoleGetRequest>;
export type IAuthUserListRequest = Request<rpcpb.AuthUserListRequest>;
export type IAuthRoleListRequest = Request<rpcpb.AuthRoleListRequest>;
export type IAuthRoleDeleteRequest = Request<rpcpb.AuthRoleDeleteRequest>;
export type IAuthRoleGrantPermissionRequest = Request<rpcpb.AuthRoleGrantPermissionRequest>;
export type IAuthRoleRevokePermissionRequest = Request<rpcpb.AuthRoleRevokePermissionRequest>;
export type IAuthEnableResponse = Response<rpcpb.AuthEnableResponse>;
export type IAuthDisableResponse = Response<rpcpb.AuthDisableResponse>;
export type IAuthStatusResponse = Response<rpcpb.AuthStatusResponse>;
export type IAuthenticateResponse = Response<rpcpb.AuthenticateResponse>;
export type IAuthUserAddResponse = Response<rpcpb.AuthUserAddResponse>;
export type IAuthUserGetResponse = Response<rpcpb.AuthUserGetResponse>;
export type IAuthUserDeleteResponse = Response<rpcpb.AuthUserDeleteResponse>;
export type IAuthUserChangePasswordResponse = Response<rpcpb.AuthUserChangePasswordResponse>;
export type IAuthUserGrantRoleResponse = Response<rpcpb.AuthUserGrantRoleResponse>;
export type IAuthUserRevokeRoleResponse = Response<rpcpb.AuthUserRevokeRoleResponse>;
export type IAuthRoleAddResponse = Response<rpcpb.AuthRoleAddResponse>;
export type IAuthRoleGetResponse = Response<rpcpb.AuthRoleGetResponse>;
export type IAuthRoleListResponse = Response<rpcpb.AuthRoleListResponse>;
export type IAuthUserListResponse = Response<rpcpb.AuthUserListResponse>;
export type IAuthRoleDeleteResponse = Response<rpcpb.AuthRoleDeleteResponse>;
export type IAuthRoleGrantPermissionResponse = Response<rpcpb.AuthRoleGrantPermissionResponse>;
export type IAuthRoleRevokePermissionResponse = Response<rpcpb.AuthRoleRevokePermissionResponse>;
export type IRangeStreamResponse = Response<rpcpb.RangeStreamResponse>;
export type IKeyValue = Response<mvccpb.KeyValue>;
export type IEvent = Response<mvccpb.Event>;
export type IUserAddOptions = Request<authpb.UserAddOptions>;
export type IUser = Request<authpb.User>;
export type IPermission = Response<authpb.Permission>;
export type IRole = Request<authpb.Role>;

export const Services = {
  KV: rpcpb.KV,
  Watch: rpcpb.Watch,
  Lease: rpcpb.Lease,
  Cluster: rpcpb.Cluster,
  Maintenance: rpcpb.Maintenance,
  Auth: rpcpb.Auth,
} satisfies Record<string, DescService>;
export type ServiceName = keyof typeof Services;

type Calls<Service, Kind extends string> = {
  [Name in keyof Service as Service[Name] extends { methodKind: Kind }
    ? Name
    : never]: Service[Name] extends {
    input: infer Input extends DescMessage;
    output: infer Output extends DescMessage;
  }
    ? [Request<MessageShape<Input>>, Response<MessageShape<Output>>]
    : never;
};
/** The request and response types of each unary method. */
export type Methods = { [Name in keyof typeof Services]: Calls<(typeof Services)[Name]["method"], "unary"> };
/** The request and response types of each streaming method. */
export type Streams = {
  [Name in keyof typeof Services]: Calls<
    (typeof Services)[Name]["method"],
    "server_streaming" | "bidi_streaming"
  >;
};
