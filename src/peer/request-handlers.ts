// The HTTP handlers for peer requests other than Raft traffic: the member list, versions, this member's term
// and log position (for a peer that has just started), lease renewal and TTL, hashes, and learner promotion.
// ask.ts is the client for these endpoints.

import type { IncomingMessage } from "node:http";
import { fromBinary } from "@bufbuild/protobuf";
import { runInSlices, utf8Text, WireWriter } from "#base";
import { beginMessage, endMessage, leasepb, messageBytes, rpcpb } from "#proto";
import { remoteName } from "#rpc";
import { readBody } from "./http-client.js";
import { parseMemberId } from "./identity.js";
import { BODY_BYTES_MAX, CODEC_SLICE_MS, LEASE_BODY_BYTES_MAX, PROBED_PEER_STATUS_BYTES } from "./limits.js";
import type { PeerParts } from "./peer-parts.js";
import type { PeerHost } from "./ports.js";
import { rejectionFor } from "./rejections.js";
import { okReply, type Reply, textReply } from "./reply.js";
import { writeTimeToLive } from "./time-to-live.js";

const JSON_TYPE = "application/json";
const PROTOBUF_TYPE = "application/protobuf";
const UNREADABLE = textReply(400, "error unmarshalling request");

export function members(host: PeerHost): Reply {
  return okReply(JSON_TYPE, `${host.membersJson()}\n`);
}

export function version(host: PeerHost): Reply {
  return okReply(JSON_TYPE, JSON.stringify(host.versions()));
}

/** `path` is the part after `/members/standing/`: the requesting member's ID in hexadecimal. */
export async function peerStatus(
  host: PeerHost,
  request: IncomingMessage,
  path: string,
  claim: string,
): Promise<Reply> {
  const id = parseMemberId(path);
  if (id === undefined) return textReply(404, "invalid member ID");
  const isProbe = request.url?.endsWith("?probe");
  const found = isProbe ? await host.probedPeerStatusOf(id, claim) : host.peerStatusOf(id, claim);
  return okReply(JSON_TYPE, JSON.stringify(found).padEnd(isProbe ? PROBED_PEER_STATUS_BYTES : 0));
}

/** `path` is the part after `/members/promote/`: the learner's ID in decimal. */
export async function promote(host: PeerHost, request: IncomingMessage, path: string): Promise<Reply> {
  const id = /^\d{1,20}$/.test(path) ? BigInt(path) : undefined;
  if (id === undefined || id >= 2n ** 64n) return textReply(404, `member ${path} not found in cluster`);
  const outcome = await host.promote(id, request.headers.authorization ?? "", remoteName(request.socket));
  return outcome.ok ? members(host) : rejectionFor(outcome.error);
}

export async function downgradeEnabled(host: PeerHost): Promise<Reply> {
  const outcome = await host.isDowngradeEnabled();
  if (!outcome.ok) return textReply(500, `failed linearized read: ${outcome.error.message}`);
  return okReply("text/plain", String(outcome.value));
}

/** Serves a HashKV request. One without a cluster ID header is accepted. */
export async function hashKv({ host, identity }: PeerParts, request: IncomingMessage): Promise<Reply> {
  const clusterId = identity.clusterHeader;
  if ((request.headers["x-etcd-cluster-id"] ?? clusterId) !== clusterId) {
    return textReply(412, "cluster ID mismatch");
  }
  const question = await readBody(request, BODY_BYTES_MAX);
  const fields = decoded(() => objectIn(question));
  if (fields === undefined) return UNREADABLE;
  const { revision = 0 } = fields;
  if (typeof revision !== "number" || !Number.isSafeInteger(revision)) return UNREADABLE;
  const outcome = await host.hashKv(revision);
  if (!outcome.ok) return rejectionFor(outcome.error);
  const { value } = outcome;
  const body = JSON.stringify({
    header: { revision: value.revision },
    hash: value.hash,
    compact_revision: value.compactRevision,
    hash_revision: value.hashRevision,
  });
  return { status: 200, body, headers: { "Content-Type": JSON_TYPE, "X-Etcd-Cluster-ID": clusterId } };
}

export async function renewal(host: PeerHost, request: IncomingMessage): Promise<Reply> {
  const body = await readBody(request, LEASE_BODY_BYTES_MAX);
  const question = decoded(() => fromBinary(rpcpb.LeaseKeepAliveRequestSchema, body));
  if (question === undefined) return UNREADABLE;
  const outcome = await host.renewLease(question.ID);
  if (!outcome.ok) return rejectionFor(outcome.error);
  const fields = { ID: question.ID, TTL: BigInt(outcome.value) };
  return okReply(PROTOBUF_TYPE, messageBytes(rpcpb.LeaseKeepAliveResponseSchema, fields));
}

/** The request is a list of leases. The response is a JSON array of their TTLs, with null for a missing one. */
export async function renewalBatch(host: PeerHost, request: IncomingMessage): Promise<Reply> {
  const body = await readBody(request, LEASE_BODY_BYTES_MAX);
  const question = decoded(() => fromBinary(rpcpb.LeaseLeasesResponseSchema, body));
  if (question === undefined) return UNREADABLE;
  const outcome = await host.renewLeases(question.leases.map(({ ID }) => ID));
  return outcome.ok ? okReply(JSON_TYPE, JSON.stringify(outcome.value)) : rejectionFor(outcome.error);
}

/** `path` is the part after `/leases/remaining/`: the sender's term as the leader, and its applied index. */
export async function handedTtls(host: PeerHost, request: IncomingMessage, path: string): Promise<Reply> {
  const body = await readBody(request, LEASE_BODY_BYTES_MAX);
  const question = decoded(() => fromBinary(rpcpb.LeaseCheckpointRequestSchema, body));
  if (question === undefined || !/^\d+\/\d+$/.test(path)) return UNREADABLE;
  const [term, appliedIndex] = path.split("/").map(Number);
  const ttls = question.checkpoints.map((one) => ({ id: one.ID, remainingTtl: Number(one.remainingTTL) }));
  return okReply("text/plain", String(await host.inheritTtls?.({ term, appliedIndex, ttls })));
}

export async function timeToLive({ clock, host }: PeerParts, request: IncomingMessage): Promise<Reply> {
  const body = await readBody(request, LEASE_BODY_BYTES_MAX);
  const question = decoded(() =>
    fromBinary(leasepb.LeaseInternalRequestSchema, body),
  )?.LeaseTimeToLiveRequest;
  if (question === undefined) return UNREADABLE;
  const outcome = await host.leaseTimeToLive(question.ID, question.keys);
  if (!outcome.ok) return rejectionFor(outcome.error);
  const out = new WireWriter();
  const mark = beginMessage(out, 0x0a);
  out.field(0x0a, 0); // An empty header.
  await runInSlices(writeTimeToLive(out, { ...outcome.value, id: question.ID }), clock, CODEC_SLICE_MS);
  endMessage(out, mark);
  return okReply(PROTOBUF_TYPE, out.view());
}

/** Returns the result of `decode`, or undefined if the input is malformed and it throws. */
export function decoded<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}

/** Parses a JSON object. Throws SyntaxError or TypeError for any other input. */
export function objectIn(body: Uint8Array): Readonly<Record<string, unknown>> {
  const value: unknown = JSON.parse(utf8Text(body));
  if (typeof value !== "object" || value === null) throw new TypeError("not a JSON object");
  return value as Readonly<Record<string, unknown>>;
}
