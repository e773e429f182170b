// Determines the initial members and their IDs. A new cluster computes them from its configuration. A member
// that joins an existing cluster matches its configuration against the member list that the cluster reports.
//
// A member ID is a hash of the member's peer URLs and the cluster token, so all founding members compute the
// same IDs without communicating. For a member that is added later, the hash also includes the time, so a
// member that is removed and added again gets a new ID. The cluster ID is a hash of the founding members'
// IDs.

import type { MemberId } from "#proto";
import { byId, hexId, type Member } from "./member.js";

export type Parsed<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: string };

/** Returns the members of a new cluster, sorted by ID. `listed` is the result of `parseInitialCluster`. */
export function initialMembers(
  listed: ReadonlyMap<string, readonly string[]>,
  token: string,
  sha1: Sha1,
): Parsed<Member[]> {
  const members = new Map<MemberId, Member>();
  for (const [name, peerUrls] of listed) {
    const id = memberIdOf(peerUrls, token, sha1);
    if (members.has(id)) return { ok: false, error: `member exists with identical ID ${hexId(id)}` };
    if (id === 0n) return { ok: false, error: "cannot use 0 as member id" };
    members.set(id, { id, name, peerUrls, clientUrls: [], isLearner: false });
  }
  return { ok: true, value: Array.from(members.values()).sort(byId) };
}

/**
 * Matches the configured members to the running cluster's by peer URLs, and gives them that cluster's IDs and
 * learner status.
 * @param sameUrls compares two sorted lists of URLs. It may take resolved host names into account.
 */
export function matchMembers(
  configured: readonly Member[],
  running: readonly Member[],
  sameUrls: (a: readonly string[], b: readonly string[]) => boolean,
): Parsed<Member[]> {
  if (configured.length !== running.length) return { ok: false, error: "member count is unequal" };
  const left = configured.slice();
  const matched: Member[] = [];
  for (const member of running) {
    const urls = byBytes(member.peerUrls);
    const at = left.findIndex((candidate) => sameUrls(urls, byBytes(candidate.peerUrls)));
    if (at < 0) {
      const known = `${hexId(member.id)}, [${member.peerUrls.join(" ")}]`;
      return { ok: false, error: `PeerURLs: no match found for existing member (${known})` };
    }
    const [found] = left.splice(at, 1);
    matched.push({ ...found, id: member.id, isLearner: member.isLearner });
  }
  return { ok: true, value: matched.sort(byId) };
}

/** A SHA-1 function. It is injected because this pure module cannot import node:crypto. */
export type Sha1 = (bytes: Uint8Array) => Uint8Array;

/**
 * Computes a member ID as etcd does.
 * @param token the --initial-cluster-token, or empty for a member that is added at run time
 * @param addedAtSeconds the Unix time at which the member is added to a running cluster
 */
export function memberIdOf(
  peerUrls: readonly string[],
  token: string,
  sha1: Sha1,
  addedAtSeconds?: number,
): MemberId {
  const time = addedAtSeconds === undefined ? "" : String(Math.floor(addedAtSeconds));
  return firstEightBytes(sha1(Buffer.from(byBytes(peerUrls).join("") + token + time)));
}

/** Computes the cluster ID from the IDs of the founding members, in any order. */
export function clusterIdOf(members: readonly MemberId[], sha1: Sha1): bigint {
  const bytes = Buffer.alloc(8 * members.length);
  const sorted = members.slice().sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  sorted.forEach((id, i) => {
    bytes.writeBigUInt64BE(id, 8 * i);
  });
  return firstEightBytes(sha1(bytes));
}

/** Sorts strings by their UTF-8 bytes, as Go does. */
export function byBytes(texts: readonly string[]): string[] {
  return texts.slice().sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

function firstEightBytes(hash: Uint8Array): bigint {
  return Buffer.from(hash.buffer, hash.byteOffset, 8).readBigUInt64BE(0);
}
