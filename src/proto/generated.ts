// Re-exports the types that are generated from the protobuf schemas. Each schema gets its own namespace,
// because the names would collide with the hand-written classes in kv.ts and raft.ts.
// This list is public.

/** The generated protobuf types of users, roles and permissions. */
export * as authpb from "./gen/authpb/auth_pb.js";
/** The generated protobuf types of the v2 requests in the log, and the metadata of the WAL. */
export * as serverpb from "./gen/etcdserverpb/etcdserver_pb.js";
/** The generated protobuf types of the requests in the Raft log. */
export * as internalpb from "./gen/etcdserverpb/raft_internal_pb.js";
/** The generated protobuf types of etcd's gRPC API: KV, Watch, Lease, Cluster, Maintenance and Auth. */
export * as rpcpb from "./gen/etcdserverpb/rpc_pb.js";
/** The generated protobuf types of the service that reports and throttles clients, which only etcd-ts has. */
export * as clientspb from "./gen/etcdtspb/clients_pb.js";
/** The generated protobuf types of the service that relates revisions to times, which only etcd-ts has. */
export * as timelinepb from "./gen/etcdtspb/timeline_pb.js";
/** The generated protobuf types of gRPC health checks. */
export * as healthpb from "./gen/grpc/health/v1/health_pb.js";
/** The generated protobuf types of gRPC server reflection, version 1. */
export * as reflectionpb from "./gen/grpc/reflection/v1/reflection_pb.js";
/** The generated protobuf types of gRPC server reflection, version 1 alpha. */
export * as reflectionalphapb from "./gen/grpc/reflection/v1alpha/reflection_pb.js";
/** The generated protobuf types of stored leases, and lease requests between members. */
export * as leasepb from "./gen/leasepb/lease_pb.js";
/** The generated protobuf types of the attributes of members, and the cluster version. */
export * as membershippb from "./gen/membershippb/membership_pb.js";
/** The generated protobuf types of keys and watch events. */
export * as mvccpb from "./gen/mvccpb/kv_pb.js";
/** The generated protobuf types of Raft's messages, entries and state. */
export * as raftpb from "./gen/raftpb/raft_pb.js";
/** The generated protobuf types of the files of Raft snapshots. */
export * as snappb from "./gen/snappb/snap_pb.js";
/** The generated protobuf types of the Election service. */
export * as electionpb from "./gen/v3electionpb/v3election_pb.js";
/** The generated protobuf types of the Lock service. */
export * as lockpb from "./gen/v3lockpb/v3lock_pb.js";
/** The generated protobuf types of the records of the WAL. */
export * as walpb from "./gen/walpb/record_pb.js";
