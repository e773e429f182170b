// The Lock and Election gRPC services, for clients whose library has no locks or elections. They are built on
// our client's Mutex and Election, so callers of the services and users of the library compete for the same
// locks.

import { type Client, Election, EtcdError, type Leader, Leadership, Mutex } from "#client";
import { headerMessage, keyValueMessage, lockpb, messageBytes, electionpb as pb, StatusCode } from "#proto";
import type { CallObserver } from "#rpc";
import {
  type CallContext,
  competing,
  decode,
  forwarded,
  leaseOfCaller,
  type ProxyMethod,
  type ProxyStreamCall,
  StreamReply,
  unaryMethod,
  type WithClient,
} from "./call.js";

const METHOD = pb.Election.method;

export function lockMethods(withClient: WithClient): ProxyMethod[] {
  return [
    unaryMethod(lockpb.Lock.method.lock, withClient, async ({ name, lease }, context) => {
      const { signal } = context;
      // The lease is what holds the lock, whichever request asks for it.
      const { header, key } = await competing(lease, context, (session) =>
        new Mutex({ ...session, service: withClient }, name).lock({ signal, reentrant: true }),
      );
      return { header: headerMessage(header), key };
    }),
    unaryMethod(lockpb.Lock.method.unlock, withClient, async ({ key }, { client, metadata, signal }) => {
      const { header } = await client.kv.delete(key, { metadata, signal });
      return { header: headerMessage(header) };
    }),
  ];
}

export function electionMethods(withClient: WithClient): ProxyMethod[] {
  return [
    unaryMethod(METHOD.campaign, withClient, (request, context) => campaign(request, context, withClient)),
    unaryMethod(METHOD.proclaim, withClient, async ({ leader, value }, context) => {
      const held = await leadershipOf(leader, context);
      await held.proclaim(value);
      return { header: headerMessage(held.header) };
    }),
    unaryMethod(METHOD.leader, withClient, async ({ name }, { client, metadata, signal }) => {
      const leader = await new Election(client, name, { metadata }).leader({ signal });
      if (leader === undefined) throw new EtcdError(StatusCode.Unknown, "election: no leader");
      return { header: headerMessage(leader.header), kv: keyValueMessage(leader.kv) };
    }),
    {
      service: pb.Election.typeName,
      name: METHOD.observe.name,
      kind: "serverStream",
      handler: (call, message) => observe(withClient, call, message),
    },
    unaryMethod(METHOD.resign, withClient, async ({ leader }, context) => {
      const held = await leadershipOf(leader, context);
      await held.resign();
      return { header: headerMessage(held.header) };
    }),
  ];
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
function observe(withClient: WithClient, call: ProxyStreamCall, message: Uint8Array): CallObserver {
  const { name } = decode(pb.LeaderRequestSchema, message);
  const metadata = forwarded(call.metadata);
  const follow = async (client: Client, response: StreamReply<ProxyStreamCall>): Promise<void> => {
    const { signal } = response;
    for await (const leader of new Election(client, name, { metadata }).observe({ signal }))
      await response.send(encode(leader));
    if (!signal.aborted) call.fail(StatusCode.Unknown, "election: observe closed early");
  };
  return new StreamReply(call, (response) => withClient(call, (client) => follow(client, response)));
}

function encode({ header, kv }: Leader): Uint8Array {
  const response = { header: headerMessage(header), kv: keyValueMessage(kv) };
  return messageBytes(pb.LeaderResponseSchema, response);
}
