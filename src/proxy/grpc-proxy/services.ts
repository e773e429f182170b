// The services of the gRPC proxy. Every method is forwarded unchanged, except for those that are listed here.

import type { Client } from "#client";
import { clientspb, electionpb, lockpb, rpcpb, StatusCode, timelinepb } from "#proto";
import type { RpcServer } from "#rpc";
import { Forwarder } from "./forward.js";
import { KeepAliveStream } from "./keep-alive.js";
import type { Namespace } from "./namespace.js";
import { WatchProxy } from "./watch.js";

export function registerServices(server: RpcServer, client: Client, namespace: Namespace): WatchProxy {
  const forward = new Forwarder(server, client, !namespace.isEmpty);
  for (const service of [rpcpb.Auth, rpcpb.Cluster, rpcpb.KV, rpcpb.Lease, rpcpb.Maintenance])
    forward.service(service);
  for (const service of [clientspb.Clients, timelinepb.Timeline]) forward.service(service);
  for (const service of [lockpb.Lock, electionpb.Election])
    forward.service(service, { waitsForOthers: true });

  // These replace the registrations above.
  forward.unary(rpcpb.Auth.method.authenticate, { waitsForOthers: true });
  forward.unary(rpcpb.Cluster.method.memberList, { isLocal: ({ linearizable }) => !linearizable });
  forward.unary(rpcpb.KV.method.range, {
    enter: (request) => namespace.enterRange(request),
    leave: ({ kvs }) => namespace.leaveKeys(kvs),
    isLocal: ({ serializable }) => serializable,
  });
  forward.unary(rpcpb.KV.method.put, {
    enter: (request) => namespace.enterKey(request),
    leave: ({ prevKv }) => namespace.leaveKeys([prevKv]),
  });
  forward.unary(rpcpb.KV.method.deleteRange, {
    enter: (request) => namespace.enterRange(request),
    leave: ({ prevKvs }) => namespace.leaveKeys(prevKvs),
  });
  forward.unary(rpcpb.KV.method.txn, {
    enter: (request) => namespace.enterTxn(request),
    leave: (response) => namespace.leaveTxn(response),
    isLocal: hasOnlySerializableReads,
  });
  forward.unary(rpcpb.Lease.method.leaseTimeToLive, { leave: (response) => namespace.leaveLease(response) });
  forward.unary(timelinepb.Timeline.method.marks, {
    leave: (response) => {
      response.hasNamespace = true;
    },
  });
  server.register(rpcpb.KV.typeName, "RangeStream", "serverStream", (call) =>
    call.fail(StatusCode.Unimplemented, "RangeStream is not supported by the gRPC proxy"),
  );
  server.register(
    rpcpb.Lease.typeName,
    "LeaseKeepAlive",
    "bidi",
    (call) => new KeepAliveStream(client, call),
  );
  const watch = new WatchProxy(client, namespace);
  watch.registerOn(server);
  return watch;
}

function hasOnlySerializableReads({ success, failure }: rpcpb.TxnRequest): boolean {
  return [...success, ...failure].every(
    ({ request }) => request.case === "requestRange" && request.value.serializable,
  );
}
