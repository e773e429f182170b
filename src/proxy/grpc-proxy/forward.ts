// Forwards calls from the gRPC proxy to the cluster, and passes their responses and error statuses back to the
// caller.

import {
  type DescMessage,
  type DescMethod,
  type DescService,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { type Client, EtcdError, pathOf } from "#client";
import { STATUS_NAMES, StatusCode } from "#proto";
import type { Handler, RpcServer, ServerCall } from "#rpc";
import { decode, forwarded, respond, StreamReply } from "../call.js";

/** What is special about a unary method. A message is decoded only if a rule needs it. */
interface Rules<Request, Response> {
  /** Moves a request into the namespace. */
  readonly enter?: (request: Request) => void;
  /** Adapts a response to the namespace, if there is one. */
  readonly leave?: (response: Response) => void;
  /** Whether a member serves this request from its local state, even without a leader. */
  readonly isLocal?: (request: Request) => boolean;
  /** See `RpcServer.register`. */
  readonly waitsForOthers?: boolean;
}

export class Forwarder {
  constructor(
    private readonly server: RpcServer,
    private readonly client: Client,
    private readonly hasNamespace: boolean,
  ) {}

  /** Registers all methods of a service that take one request. */
  service({ methods }: DescService, rules: Rules<unknown, unknown> = {}): void {
    for (const method of methods) {
      if (method.methodKind === "unary") this.unary(method, rules);
      else if (method.methodKind === "server_streaming") this.stream(method);
    }
  }

  unary<I extends DescMessage, O extends DescMessage>(
    method: DescMethod & { readonly input: I; readonly output: O },
    { enter, leave, isLocal, waitsForOthers }: Rules<MessageShape<I>, MessageShape<O>>,
  ): void {
    const handler: Handler = (call, message) => {
      const request = enter || isLocal ? decode<I>(method.input, message) : undefined;
      if (request !== undefined) enter?.(request);
      const bytes = request && enter ? toBinary<I>(method.input, request) : Buffer.from(message);
      const requireLeader = request && isLocal?.(request) ? false : undefined;
      const metadata = forwarded(call.metadata);
      const exchange = async (signal: AbortSignal): Promise<Uint8Array> => {
        const encoded = await this.client.forward(pathOf(method), bytes, { metadata, requireLeader, signal });
        if (leave === undefined || !this.hasNamespace) return encoded;
        const response = decode<O>(method.output, encoded);
        leave(response);
        return toBinary<O>(method.output, response);
      };
      respond(call, exchange, failAlike);
    };
    this.server.register(method.parent.typeName, method.name, "unary", handler, waitsForOthers);
  }

  /** A caller that does not read exerts backpressure on the cluster. */
  private stream(method: DescMethod): void {
    this.server.register(method.parent.typeName, method.name, "serverStream", (call, message) => {
      const request = Buffer.from(message);
      const copy = async (reply: StreamReply): Promise<void> => {
        const { signal } = reply;
        const options = { metadata: forwarded(call.metadata), signal };
        for await (const response of this.client.forwardStream(pathOf(method), request, options))
          await reply.send(response);
        if (!signal.aborted) call.end();
      };
      return new StreamReply(call, copy, failAlike);
    });
  }
}

/** Fails a call with the same status as the upstream call. */
export function failAlike(call: Pick<ServerCall, "fail">, error: unknown): void {
  if (!(error instanceof EtcdError)) return call.fail(StatusCode.Internal, String(error));
  const [, name, detail] = /^rpc error: code = (\w+) desc = (.*)$/s.exec(error.status) ?? [];
  const code = STATUS_NAMES.indexOf(name);
  call.fail(code < 0 ? error.code : (code as StatusCode), detail ?? error.text);
}
