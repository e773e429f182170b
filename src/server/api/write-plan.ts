// Decides whether a write may be proposed. That is the only chance to reject it for its cost, because every member
// must apply it once it is in the log.
//
// The decision is pure. It yields what it has to wait for, and kv.ts resumes it afterwards. Anything may change
// during a wait, so all checks run again after each.

import type { Estimate, PrefixCounter } from "#mvcc";
import type { RpcError } from "#proto";

/** What this member knows about one write at the moment. These are functions because they can be expensive. */
export interface WriteFacts {
  /** Every member authorizes the entry, so this one need not, unless the checks read ranges or quotas. */
  readonly needsPermission: boolean;
  /** Why the request is invalid, or the database has no space for it. */
  fault(): RpcError | undefined;
  denial(): RpcError | undefined;
  estimate(countedBytes: number | undefined): Estimate;
  /** A prefix whose quota has no room for the write. */
  fullPrefix(): PrefixCounter | undefined;
}

export type WriteStep =
  | { readonly kind: "reject"; readonly error: RpcError }
  | { readonly kind: "overQuota"; readonly counter: PrefixCounter }
  /** Wait until this member has applied everything that is committed. */
  | { readonly kind: "catchUp" }
  /** Count the response, and resume the plan with its size in bytes. */
  | { readonly kind: "count" }
  | Proposal;

export interface Proposal {
  readonly kind: "propose";
  readonly estimate: Estimate;
  readonly countedBytes: number | undefined;
}

export type WritePlan = Generator<WriteStep, WriteStep, number | undefined>;

interface Verdict {
  readonly step: WriteStep;
  /** Whether entries that this member has yet to apply could change it, such as the grant of a permission. */
  readonly mayBeStale: boolean;
}

/** Yields the waits of a write, and returns its rejection or its proposal. */
export function* planWrite(facts: WriteFacts): WritePlan {
  const step = yield* decide(facts, undefined);
  if (step.kind !== "count") return step;
  const countedBytes = yield step;
  return yield* decide(facts, countedBytes);
}

function* decide(facts: WriteFacts, countedBytes: number | undefined): WritePlan {
  const { step, mayBeStale } = judge(facts, countedBytes);
  if (!mayBeStale) return step;
  yield { kind: "catchUp" };
  return judge(facts, countedBytes).step;
}

function judge(facts: WriteFacts, countedBytes: number | undefined): Verdict {
  const fault = facts.fault();
  if (fault !== undefined) return { step: { kind: "reject", error: fault }, mayBeStale: false };
  const early = facts.needsPermission ? undefined : facts.estimate(countedBytes);
  // A rejection reveals the size of stored values, so it needs permission too.
  const denial = early === undefined || early.rejection !== undefined ? facts.denial() : undefined;
  if (denial !== undefined) return { step: { kind: "reject", error: denial }, mayBeStale: true };
  const estimate = early ?? facts.estimate(countedBytes);
  const { needsCatchUp: mayBeStale, needsCount, rejection } = estimate;
  if (needsCount) return { step: { kind: "count" }, mayBeStale };
  if (rejection !== undefined) return { step: { kind: "reject", error: rejection }, mayBeStale };
  const counter = facts.fullPrefix();
  // The limit may have been raised, or the key created, through another member.
  if (counter !== undefined) return { step: { kind: "overQuota", counter }, mayBeStale: true };
  return { step: { kind: "propose", estimate, countedBytes }, mayBeStale };
}
