// Matches the client calls recorded in a cluster test with the entries of the Raft log, so that each response
// can be checked against a reference model. Calls are recognised by a canonical text of their operation, and
// each entry belongs to at most one call.
//
// - A successful call needs an entry that was first applied between call and return, and whose outcome in the
//   model equals the response. In order of their return, calls take the earliest entry that fits, which finds
//   a complete assignment if there is one.
// - A rejected call is matched in the same way, by its error message. It needs an entry only if that error
//   cannot occur before the request is proposed.
// - A call with an unknown outcome may have any remaining entry that was applied after it began, or none.
//
// A successful call without an entry is a violation, and so is an entry without a call. `Mismatch` describes
// the closest candidate.

import type { History, OperationRecord, Outcome, TxnOp } from "../history.js";
import { difference } from "./compare-results.js";
import { type LoggedOp, Rejection } from "./model.js";
import { grantText, textOf } from "./op-text.js";
import { type Replay, replayOf, type Step } from "./replay.js";

export interface Mismatch {
  readonly operation: OperationRecord;
  /** Why no entry fits. */
  readonly reason: string;
  /** The entry that fits best, if any. */
  readonly step: Step | undefined;
}

export interface Matching {
  /** The call of each entry, by the entry's place in `replay.steps`. */
  readonly operations: ReadonlyMap<Step, OperationRecord>;
  readonly steps: ReadonlyMap<OperationRecord, Step>;
  /** Calls that have a response but no entry. */
  readonly mismatches: readonly Mismatch[];
  /** Entries that only clients cause, without a call. A revocation may come from an expiry instead. */
  readonly orphans: readonly Step[];
}

const APPLY_REJECTIONS: ReadonlySet<string> = new Set([
  Rejection.KeyNotFound,
  Rejection.Compacted,
  Rejection.FutureRev,
  Rejection.LeaseNotFound,
  Rejection.LeaseExist,
]);

/**
 * Returns true if the call goes through the log: a write, or a transaction that contains more than ranges.
 */
export function isWrite(op: { readonly type: string }): boolean {
  if (op.type === "txn") return !isReadOnlyTxn(op as TxnOp);
  return (
    op.type === "put" ||
    op.type === "delete" ||
    op.type === "compact" ||
    op.type === "leaseGrant" ||
    op.type === "leaseRevoke"
  );
}

/** A nested transaction counts as a write, even if it only reads. */
export function isReadOnlyTxn(op: TxnOp): boolean {
  return (
    op.success.every((inner) => inner.type === "range") && op.failure.every((inner) => inner.type === "range")
  );
}

/** Returns true if the client knows the outcome of the call. */
export function isSettled(outcome: Outcome): boolean {
  return outcome.kind === "ok" || (outcome.kind === "error" && outcome.isDefinite);
}

class Matcher {
  readonly operations = new Map<Step, OperationRecord>();
  readonly steps = new Map<OperationRecord, Step>();
  readonly mismatches: Mismatch[] = [];
  private readonly byText = new Map<string, Step[]>();
  /** Grants by TTL, for clients that let the member choose the id. */
  private readonly grants = new Map<number, Step[]>();

  constructor(private readonly replay: Replay) {
    for (const step of replay.steps) {
      if (!isWrite(step.op)) continue;
      addTo(this.byText, step.text, step);
      if (step.op.type === "leaseGrant") addTo(this.grants, step.op.ttl, step);
    }
  }

  match(operations: readonly OperationRecord[]): Matching {
    const writes = operations.filter((operation) => isWrite(operation.op));
    const settled = writes.filter((operation) => isSettled(operation.outcome));
    settled.sort((a, b) => a.returnedAt - b.returnedAt);
    for (const operation of settled) this.matchSettled(operation);
    for (const operation of writes) if (!isSettled(operation.outcome)) this.matchUnknown(operation);
    return {
      operations: this.operations,
      steps: this.steps,
      mismatches: this.mismatches,
      orphans: this.replay.steps.filter((step) => isWrite(step.op) && !this.operations.has(step)),
    };
  }

  private matchSettled(operation: OperationRecord): void {
    const { outcome } = operation;
    for (const step of this.candidates(operation)) {
      if (this.operations.has(step) || this.objection(operation, step) !== undefined) continue;
      return this.assign(operation, step);
    }
    if (outcome.kind === "error" && !APPLY_REJECTIONS.has(outcome.message)) return;
    this.mismatches.push(this.explain(operation));
  }

  /**
   * Assigns unknown calls in order of their start. An entry that fits a later call fits an earlier one too.
   */
  private matchUnknown(operation: OperationRecord): void {
    for (const step of this.candidates(operation)) {
      if (this.operations.has(step) || step.time < operation.calledAt) continue;
      return this.assign(operation, step);
    }
  }

  private assign(operation: OperationRecord, step: Step): void {
    this.operations.set(step, operation);
    this.steps.set(operation, step);
  }

  private candidates(operation: OperationRecord): readonly Step[] {
    const { op, outcome } = operation;
    if (op.type !== "leaseGrant" || op.id !== 0n) return this.byText.get(textOf(op as LoggedOp)) ?? [];
    if (outcome.kind !== "ok" || outcome.result.type !== "leaseGrant") return this.grants.get(op.ttl) ?? [];
    return this.byText.get(grantText(outcome.result.id, op.ttl)) ?? [];
  }

  /** Returns why an entry cannot belong to this call. */
  private objection({ op, outcome, calledAt, returnedAt }: OperationRecord, step: Step): string | undefined {
    if (step.time < calledAt) return "the entry was applied before the call";
    if (step.time > returnedAt) return "the answer came before any member had applied the entry";
    if (outcome.kind === "error")
      return outcome.message === step.error ? undefined : `refused (${outcome.message}), not ${ending(step)}`;
    if (outcome.kind !== "ok") return undefined;
    if (step.result === undefined) return `success, not ${ending(step)}`;
    const found = difference(op, step.result, outcome.result);
    return found === undefined ? undefined : `in the response ${found}`;
  }

  private explain(operation: OperationRecord): Mismatch {
    const candidates = this.candidates(operation);
    const { outcome } = operation;
    const revision = outcome.kind === "ok" && "revision" in outcome.result ? outcome.result.revision : -1;
    const free = candidates.filter((step) => !this.operations.has(step));
    const step = free.find((candidate) => candidate.after === revision) ?? free[0];
    if (step !== undefined)
      return { operation, reason: this.objection(operation, step) ?? "no entry is left for it", step };
    const reason = candidates.length > 0 ? "its entry answers another call" : "no such entry is in the log";
    return { operation, reason, step: this.replay.madeBy(revision) };
  }
}

function ending(step: Step): string {
  return step.error ?? "success";
}

export function addTo<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

const matchings = new WeakMap<History, Matching>();

/** Returns the assignment of a finished history. Computed once. */
export function matchingOf(history: History): Matching {
  let matching = matchings.get(history);
  if (matching === undefined) {
    matching = new Matcher(replayOf(history)).match(history.operations);
    matchings.set(history, matching);
  }
  return matching;
}
