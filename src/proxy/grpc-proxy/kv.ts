// The KV service of the gRPC proxy. It forwards calls to the cluster, adding the namespace prefix to the keys
// of requests and removing it from those of responses.

import { type DescMessage, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { type Client, pathOf, type UnaryMethod } from "#client";
import { rpcpb, StatusCode } from "#proto";
import type { RpcServer } from "#rpc";
import { decode, forwarded } from "../call.js";
import { forwardService, reply } from "./forward.js";
import type { Namespace } from "./namespace.js";

const { typeName, method: METHOD } = rpcpb.KV;

export function registerKv(server: RpcServer, client: Client, namespace: Namespace): void {
  /**
   * `isLocal` returns true for a request that a member serves from its local state, even without a leader.
   */
  const register = <I extends DescMessage, O extends DescMessage>(
    method: UnaryMethod<I, O>,
    enter: (request: MessageShape<I>) => void,
    leave: (response: MessageShape<O>) => void,
    isLocal: (request: MessageShape<I>) => boolean = () => false,
  ): void => {
    server.register(typeName, method.name, "unary", (call, message) => {
      const request = decode(method.input, message);
      enter(request);
      const bytes = toBinary(method.input, request);
      const requireLeader = isLocal(request) ? false : undefined;
      const terms = { metadata: forwarded(call.metadata), requireLeader };
      reply(call, async (signal) => {
        const encoded = await client.forward(pathOf(method), bytes, { ...terms, signal });
        if (namespace.isEmpty) return encoded;
        const response = decode(method.output, encoded);
        leave(response);
        return toBinary(method.output, response);
      });
    });
  };
  register(
    METHOD.range,
    (request) => namespace.enterRange(request),
    ({ kvs }) => namespace.leaveKeys(kvs),
    ({ serializable }) => serializable,
  );
  register(
    METHOD.put,
    (request) => {
      request.key = namespace.key(request.key);
    },
    ({ prevKv }) => namespace.leaveKeys([prevKv]),
  );
  register(
    METHOD.deleteRange,
    (request) => namespace.enterRange(request),
    ({ prevKvs }) => namespace.leaveKeys(prevKvs),
  );
  register(
    METHOD.txn,
    (request) => namespace.enterTxn(request),
    (response) => namespace.leaveTxn(response),
    hasOnlySerializableReads,
  );
  server.register(typeName, METHOD.rangeStream.name, "serverStream", (call) => {
    call.fail(StatusCode.Unimplemented, "RangeStream is not supported by the gRPC proxy");
    return undefined;
  });
  forwardService(server, client, rpcpb.KV, ["Range", "Put", "DeleteRange", "Txn", "RangeStream"]);
}

function hasOnlySerializableReads({ success, failure }: rpcpb.TxnRequest): boolean {
  return [...success, ...failure].every(
    ({ request }) => request.case === "requestRange" && request.value.serializable,
  );
}
