// The parts that `etcdctl lock` and `etcdctl elect` share: running in a session whose lease is revoked when
// the command ends, and printing the key that was won.

import { type Client, encodeRange, rangeRequest, Session, type SessionOptions } from "#client";
import {
  headerMessage,
  type KeyValue,
  keyValueMessage,
  messageBytes,
  type ResponseHeader,
  rpcpb,
} from "#proto";
import type { Output } from "../../print/index.js";
import type { Context } from "../context.js";

/**
 * Runs `work` in a session, and revokes its lease afterwards, even on failure. Otherwise other clients would
 * have to wait for the TTL.
 * @param work gets the signal that `Host.interrupted` returns
 */
export async function inSession(
  context: Context,
  options: SessionOptions,
  work: (session: Session, interrupted: AbortSignal) => Promise<void>,
): Promise<void> {
  const client = await context.client();
  const interrupted = context.host.interrupted();
  const session = await Session.create(client, { ...options, signal: interrupted });
  try {
    await work(session, interrupted);
  } catch (error) {
    // The original error matters more than a failed cleanup.
    if (!session.lost.aborted) await client.lease.revoke(session.lease, context.timeout).catch(() => {});
    throw error;
  }
  await session.close(context.timeout);
}

/** Reads a key, and returns it as `etcdctl get` would print it. */
export async function currentKey(client: Client, key: Uint8Array): Promise<Output> {
  const bytes = await client.forward("/etcdserverpb.KV/Range", encodeRange(rangeRequest(key)));
  return { kind: "get", responses: [bytes] };
}

/** Builds the same kind of output from a key and a header that are already known. */
export function rangeOutput(header: ResponseHeader, kv: KeyValue): Output {
  const response = { header: headerMessage(header), kvs: [keyValueMessage(kv)] };
  return { kind: "get", responses: [messageBytes(rpcpb.RangeResponseSchema, response)] };
}
