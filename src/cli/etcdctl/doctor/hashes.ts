// The data consistency check of `etcdctl doctor`. It asks each member for the hash of its keys at one
// revision. Hashes are comparable only if the members were also compacted at the same revision, so a
// concurrent compaction makes the comparison start again. That revision is the lowest, so it also checks that
// each member reaches the highest one.

import { errorText, hexId } from "#base";
import { type Client, EtcdError } from "#client";
import { figureOf, type Gap, gapOf, type MemberFacts, WRONG_MEMBER } from "#diagnosis";
import { ErrCompacted, ErrPermissionDenied, ErrUserEmpty, ErrUserNotFound, rpcpb, StatusCode } from "#proto";
import type { Examined } from "./facts.js";

const ATTEMPTS_MAX = 4;
/** As a revision: whichever is the member's newest. */
const NEWEST = 0;
const NEEDS_ROOT =
  "only root may compare hashes: pass --user root, or skip this check with --compare-data=false";

interface Hashed {
  readonly member: MemberFacts;
  readonly hash?: { readonly hash: number; readonly compactRevision: number; readonly revision: number };
  /** Its revision when it responded. */
  readonly newest?: number;
  readonly lacksWrites?: boolean;
  readonly error?: unknown;
}

/** Adds each voter's hash to the facts, or a gap if the hash is unavailable. */
export async function withHashes(examined: Examined, timeoutMs: number): Promise<Examined> {
  const { facts, client } = examined;
  // Without a client there is already a gap, which says why logging in failed.
  if (client === undefined) return examined;
  const voters = facts.members.filter(({ failure, isLearner }) => failure === "" && !isLearner);
  let revision = lowest(voters.flatMap((one) => figureOf(one, "etcd_debugging_mvcc_current_revision") ?? []));
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const results = await Promise.all(voters.map((one) => hashOf(one, client, revision, timeoutMs)));
    if (areComparable(results))
      return withResults(examined, await withLostWrites(results, client, timeoutMs));
    // The newest revisions are equal on an idle cluster. On a busy one they yield a fresh revision for the
    // next attempt.
    revision = revision === NEWEST ? lowest(results.flatMap(({ hash }) => hash?.revision ?? [])) : NEWEST;
  }
  const gap: Gap = { what: "data", member: "", reason: "the members are at different compaction revisions" };
  return { ...examined, gaps: [...examined.gaps, gap] };
}

async function hashOf(
  member: MemberFacts,
  client: Client,
  revision: number,
  timeoutMs: number,
): Promise<Hashed> {
  try {
    const options = { endpoint: member.endpoint, timeoutMs };
    const { hash, compactRevision, header } = await client.maintenance.hashKV(revision, options);
    if (member.id !== "" && hexId(header.memberId) !== member.id) throw new Error(WRONG_MEMBER);
    return {
      member,
      newest: header.revision,
      hash: { hash, compactRevision, revision: revision === NEWEST ? header.revision : revision },
    };
  } catch (error) {
    return { member, error };
  }
}

/** A member that applies a new entry has applied all earlier ones, so a lower revision is then more than a lag. */
function withLostWrites(results: readonly Hashed[], client: Client, timeoutMs: number): Promise<Hashed[]> {
  const highest = Math.max(...results.map(({ newest }) => newest ?? 0));
  const check = async (result: Hashed): Promise<Hashed> => {
    const { member, newest = highest } = result;
    if (newest === highest || member.readFailure !== "" || member.writeFailure !== undefined) return result;
    try {
      const options = { endpoint: member.endpoint, timeoutMs };
      await client.call(rpcpb.Maintenance.method.alarm, {}, options);
      const { header } = await client.maintenance.status(options);
      if (member.id !== "" && hexId(header.memberId) !== member.id) throw new Error(WRONG_MEMBER);
      return { ...result, lacksWrites: header.revision < highest };
    } catch (error) {
      return { ...result, error };
    }
  };
  return Promise.all(results.map(check));
}

function areComparable(results: readonly Hashed[]): boolean {
  if (results.some(({ error }) => error instanceof EtcdError && error.row === ErrCompacted)) return false;
  return (
    new Set(results.flatMap(({ hash }) => (hash ? `${hash.compactRevision} ${hash.revision}` : []))).size <= 1
  );
}

function withResults(examined: Examined, results: readonly Hashed[]): Examined {
  const members = examined.facts.members.map((member) => {
    const { hash, lacksWrites } = results.find((one) => one.member === member) ?? {};
    return { ...member, hash, lacksWrites };
  });
  const failed = results.filter(({ error }) => error !== undefined);
  const gaps = failed.map(({ member, error }) => gapOf("data", member, reasonOf(error)));
  return { ...examined, facts: { ...examined.facts, members }, gaps: [...examined.gaps, ...gaps] };
}

function reasonOf(error: unknown): string {
  if (!(error instanceof EtcdError)) return errorText(error);
  if ([ErrPermissionDenied, ErrUserEmpty, ErrUserNotFound].some((row) => row === error.row))
    return NEEDS_ROOT;
  const isLate = error.code === StatusCode.DeadlineExceeded;
  return isLate ? `${error.text}; a large database needs a longer --command-timeout` : error.text;
}

function lowest(revisions: readonly number[]): number {
  return revisions.length === 0 ? NEWEST : Math.min(...revisions);
}
