// Requests of etcd's second API. Leaders up to version 3.5 still write two kinds into the log: a member's name and client URLs, and
// the version of the cluster. The entry is an etcdserverpb.Request without the header that every later request has. A member of ours writes
// the first kind as long as there may be members of etcd 3.4, which end when they apply the request that came in its place. Its entry
// has a header, by which it knows its own.
//
//   PUT /0/members/<hex id>/attributes   {"name":…,"clientURLs":[…]}
//   PUT /0/version                       X.Y.0
//   SYNC                                 removes expired keys, of which there are none

import { panic, utf8Text, WireReader, WireWriter } from "#base";
import { attributesJson, hexId, type Membership, parseMember } from "#cluster";
import {
  type Entry,
  EntryType,
  type MemberId,
  Operation,
  ParsedRequest,
  parseRequest,
  V2_REQUEST,
} from "#proto";

/** The field of InternalRaftRequest that holds a request of etcd's second API. */
export const V2_OPERATION = { field: 2 } as const;

/** What an operator can do about keys of the v2 API. */
export const V2_REMEDY =
  "run the previous etcd with --enable-v2, move the keys and their clients to the v3 API, and delete the v2 keys. " +
  "Or, to give them up, run etcd-ts with --discard-v2-keys (ETCD_DISCARD_V2_KEYS=true) until every member is replaced";

const ATTRIBUTES = /^\/0\/members\/([0-9a-f]{1,16})\/attributes$/;

/** The request that sets a member's name and client URLs. */
export function publishInV2(id: MemberId, name: string, clientUrls: readonly string[]): Uint8Array {
  const out = new WireWriter(256);
  const fields = ["PUT", `/0/members/${hexId(id)}/attributes`, attributesJson({ name, clientUrls })];
  for (const [i, text] of fields.entries()) {
    out.byte(((i + 2) << 3) | 2);
    out.string(text);
  }
  return out.finish();
}

/** Reads, deletions and expiries of v2 keys have no effect. @param discardsKeys neither have writes */
export function applyV2Request(data: Uint8Array, members: Membership, discardsKeys: boolean): void {
  const { method, path, value } = decode(data);
  const id = memberIn(path);
  if (method === "PUT" && path === "/0/version") members.setVersion(value);
  else if (method === "PUT" && id !== undefined) {
    const attributes = parseMember(value);
    if (attributes === undefined) panic("log entry holds attributes of a member that are not JSON", { path });
    members.publish(id, attributes.name, attributes.clientUrls);
  } else if ((method === "PUT" || method === "POST") && !discardsKeys)
    panic(
      `a client wrote a key through the v2 API of another member, and etcd-ts cannot store it. Remedy: ${V2_REMEDY}`,
      { method, path },
    );
}

/** The member whose name and client URLs the request sets. */
export function publisherInV2(data: Uint8Array): MemberId | undefined {
  return memberIn(decode(data).path);
}

function memberIn(path: string): MemberId | undefined {
  const id = ATTRIBUTES.exec(path)?.[1];
  return id === undefined ? undefined : BigInt(`0x${id}`);
}

function decode(data: Uint8Array): { method: string; path: string; value: string } {
  const texts = ["", "", ""];
  const r = new WireReader(data, 0, data.length);
  while (!r.done) {
    const tag = r.tag();
    // Fields 2, 3 and 4 are method, path and value.
    if (tag !== 0x12 && tag !== 0x1a && tag !== 0x22) {
      r.skip(tag);
      continue;
    }
    const end = r.delimited();
    texts[(tag >>> 3) - 2] = utf8Text(data.subarray(r.pos, end));
    r.pos = end;
  }
  const [method, path, value] = texts;
  return { method, path, value };
}

/**
 * The member whose name and client URLs the entry sets, if it sets any. A member publishes them once it has entries of a leader, so such an
 * entry tells that the member has had a log, whether or not the entry is known to be committed.
 */
export function publisherIn({ type, data }: Entry): MemberId | undefined {
  if (type !== EntryType.Normal || data.length === 0) return undefined;
  const request = new ParsedRequest();
  parseRequest(data, request);
  if (request.field === V2_REQUEST) return publisherInV2(data);
  if (request.field === V2_OPERATION.field) return publisherInV2(data.subarray(request.start, request.end));
  const operation = Operation.ClusterMemberAttrSet;
  return request.field === operation.field
    ? operation.decode(data, request.start, request.end).memberID
    : undefined;
}
