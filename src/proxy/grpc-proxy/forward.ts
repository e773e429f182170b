// Forwards calls from the gRPC proxy to the cluster unchanged, and passes their responses and error statuses
// back to the caller.

import type { DescService } from "@bufbuild/protobuf";
import { type Client, EtcdError, pathOf } from "#client";
import { rpcpb, STATUS_NAMES, StatusCode } from "#proto";
import type { Handler, RpcServer, ServerCall } from "#rpc";
import { decode, forwarded, respond, StreamReply } from "../call.js";

const MEMBER_LIST = pathOf(rpcpb.Cluster.method.memberList);

/**
 * Registers a service's methods so that requests and responses are forwarded unchanged.
 * @param others the methods to skip, because they have their own handlers
 * @param waitsForOthers see `RpcServer.register`
 */
export function forwardService(
  server: RpcServer,
  client: Client,
  { typeName, methods }: DescService,
  others: readonly string[] = [],
  waitsForOthers = false,
): void {
  for (const { name, methodKind } of methods) {
    const path = `/${typeName}/${name}`;
    if (others.includes(name)) continue;
    const forward: Handler = (call, message) => {
      const request = Buffer.from(message);
      // A member without a leader can still list the members, unless the request is linearizable.
      const isLocal = path === MEMBER_LIST && !decode(rpcpb.MemberListRequestSchema, request).linearizable;
      reply(call, (signal) => {
        const terms = {
          metadata: forwarded(call.metadata),
          signal,
          requireLeader: isLocal ? false : undefined,
        };
        return client.forward(path, request, terms);
      });
    };
    if (methodKind !== "unary") forwardStream(server, client, typeName, name);
    else server.register(typeName, name, "unary", forward, waitsForOthers || name === "Authenticate");
  }
}

/** Forwards a server-streaming call. A caller that does not read exerts backpressure on the cluster. */
function forwardStream(server: RpcServer, client: Client, service: string, name: string): void {
  const path = `/${service}/${name}`;
  server.register(service, name, "serverStream", (call, message) => {
    const request = Buffer.from(message);
    const copy = async (reply: StreamReply<ServerCall>): Promise<void> => {
      const { signal } = reply;
      const options = { metadata: forwarded(call.metadata), signal };
      for await (const response of client.forwardStream(path, request, options)) await reply.send(response);
      if (!signal.aborted) call.end();
    };
    return new StreamReply(call, copy, failAlike);
  });
}

/** Responds to a unary call with the result of `work`, or with the error status that the cluster returned. */
export function reply(call: ServerCall, work: (signal: AbortSignal) => Promise<Uint8Array>): void {
  respond(call, work, failAlike);
}

/** Fails a call with the same status as the upstream call. */
export function failAlike(call: Pick<ServerCall, "fail">, error: unknown): void {
  if (!(error instanceof EtcdError)) return call.fail(StatusCode.Internal, String(error));
  const [, name, detail] = /^rpc error: code = (\w+) desc = (.*)$/s.exec(error.status) ?? [];
  const code = STATUS_NAMES.indexOf(name);
  call.fail(code < 0 ? error.code : (code as StatusCode), detail ?? error.text);
}
