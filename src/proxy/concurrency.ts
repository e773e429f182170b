// The Lock and Election gRPC services, for clients whose library has no locks or elections. They are built on
// our client's Mutex and Election, so callers of the services and users of the library compete for the same
// locks.

import { type Client, Election, EtcdError, type Leader, Leadership, Mutex } from "#client";
import { headerMessage, keyValueMessage, lockpb, messageBytes, electionpb as pb, StatusCode } from "#proto";
import type { CallObserver, Handler, ServerCall } from "#rpc";
import {
  type CallContext,
  competing,
  decode,
  forwarded,
  leaseOfCaller,
  StreamReply,
  type UnaryHandler,
  unaryHandler,
  type WithClient,
} from "./call.js";

const METHOD = pb.Election.method;

export function lockHandlers(withClient: WithClient): Record<string, UnaryHandler> {
  return {
    Lock: unaryHandler(lockpb.Lock.method.lock, withClient, async ({ name, lease }, context) => {
      const { signal } = context;
      // The lease is what holds the lock, whichever request asks for it.
      const { header, key } = await competing(lease, context, (session) =>
        new Mutex({ ...session, service: withClient }, name).lock({ signal, reentrant: true }),
      );
      return { header: headerMessage(header), key };
    }),
    Unlock: unaryHandler(lockpb.Lock.method.unlock, withClient, async ({ key }, context) => {
      const { client, metadata, signal } = context;
      const { header } = await client.kv.delete(key, { metadata, signal });
      return { header: headerMessage(header) };
    }),
  };
}

export function electionHandlers(withClient: WithClient): Record<string, Handler> {
  return {
    Campaign: unaryHandler(METHOD.campaign, withClient, (request, context) =>
      campaign(request, context, withClient),
    ),
    Proclaim: unaryHandler(METHOD.proclaim, withClient, async ({ leader, value }, context) => {
      const held = await leadershipOf(leader, context);
      await held.proclaim(value);
      return { header: headerMessage(held.header) };
    }),
    Leader: unaryHandler(METHOD.leader, withClient, async ({ name }, { client, metadata, signal }) => {
      const leader = await new Election(client, name, { metadata }).leader({ signal });
      if (leader === undefined) throw new EtcdError(StatusCode.Unknown, "election: no leader");
      return leaderResponse(leader);
    }),
    Observe: (call, message) => observe(withClient, call, message),
    Resign: unaryHandler(METHOD.resign, withClient, async ({ leader }, context) => {
      const held = await leadershipOf(leader, context);
      await held.resign();
      return { header: headerMessage(held.header) };
    }),
  };
}

function campaign({ name, lease, value }: pb.CampaignRequest, context: CallContext, service: object) {
  return competing(lease, context, async (session) => {
    const { header, key, revision } = await new Election(context.client, name).campaign(
      { ...session, service },
      value,
      { signal: context.signal },
    );
    const leader = { name, key, rev: BigInt(revision), lease: session.lease };
    return { header: headerMessage(header), leader };
  });
}

/** Resumes the leadership that an earlier Campaign call returned. */
async function leadershipOf(leader: pb.LeaderKey | undefined, context: CallContext): Promise<Leadership> {
  if (leader === undefined) throw new EtcdError(StatusCode.Unknown, '"leader" field must be provided');
  return Leadership.resume(await leaseOfCaller(leader.lease, context), leader.key, Number(leader.rev));
}

/**
 * Serves Observe. A client that does not read skips the intermediate leaders, so nothing accumulates in
 * memory.
 */
function observe(withClient: WithClient, call: ServerCall, message: Uint8Array): CallObserver {
  const { name } = decode(pb.LeaderRequestSchema, message);
  const metadata = forwarded(call.metadata);
  const follow = async (client: Client, response: StreamReply): Promise<void> => {
    const { signal } = response;
    for await (const leader of new Election(client, name, { metadata }).observe({ signal }))
      await response.send(messageBytes(pb.LeaderResponseSchema, leaderResponse(leader)));
    if (!signal.aborted) call.fail(StatusCode.Unknown, "election: observe closed early");
  };
  return new StreamReply(call, (response) => withClient(call, (client) => follow(client, response)));
}

function leaderResponse({ header, kv }: Leader): Pick<pb.LeaderResponse, "header" | "kv"> {
  return { header: headerMessage(header), kv: keyValueMessage(kv) };
}
