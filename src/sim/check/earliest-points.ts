// Computes linearization points for the histories of real processes, so that the consistency checks that were
// written for simulated clusters can judge them too. The simulation knows when an entry was first applied,
// but a real run has only the log and the calls. So each entry gets the earliest time that these rules allow:
//
// - The entry of a call comes after the start of the call.
// - An entry comes after the previous one in the log.
// - A read that reports revision R precedes revision R+1, and a read of an old revision precedes the
//   compaction that removes it.
//
// Such an order exists for every linearizable history. If there is none, some call returns before its point,
// and the linearizability checker reports it.
//
// Equal calls may have equal responses, such as deletions of a missing key, so their entries could be
// swapped. Two passes alternate until no time changes: a forward pass gives every entry a call, and a
// backward pass gives every call with a response an entry.
//
// Trailing entries that no response and no event shows, such as the expiry of a lease after the last call,
// count as applied at the end of the history.

import type { History, OperationRecord, RangeOp } from "../history.js";
import { difference, revisionOf } from "./compare-results.js";
import { addTo, isReadOnlyTxn, isSettled, isWrite } from "./matching.js";
import { type LoggedOp, Rejection } from "./model.js";
import { grantText, textOf } from "./op-text.js";
import { Replay, type Step } from "./replay.js";

/** Returns the history with `firstAppliedAt` of every entry set to its earliest possible time. */
export function withEarliestPoints(history: History): History {
  const points = new Points(new Replay(history), history.operations.filter(mayHaveEntry));
  for (const operation of history.operations) if (isSettled(operation.outcome)) points.addRead(operation);
  for (const { responses } of history.watches)
    for (const { events } of responses) for (const { kv } of events) points.addSeen(kv.modRevision);
  const times = points.times(history.endedAt);
  const log: History["log"] = new Map();
  for (const [index, entry] of history.log) {
    log.set(index, { ...entry, firstAppliedAt: times.get(index) ?? 0 });
  }
  return { ...history, log };
}

/** Entries with the same text and outcome, in log order, and the calls that got that response. */
interface Equals {
  readonly steps: readonly Step[];
  readonly calls: Set<OperationRecord>;
}

class Points {
  private readonly equals: ReadonlyMap<Step, Equals>;
  /** When the last read began that did not see an entry. */
  private readonly unseenAt = new Map<Step, number>();
  /** The start time of the completed call that needs this entry or an earlier one. */
  private readonly neededAt = new Map<Step, number>();
  /** Index of the last entry that a read or an event shows. */
  private lastSeen = 0;

  /** @param calls those that an entry may belong to */
  constructor(
    private readonly replay: Replay,
    private readonly calls: readonly OperationRecord[],
  ) {
    this.equals = equalsOf(replay.steps, calls);
  }

  addRead({ op, outcome, calledAt }: OperationRecord): void {
    const ranges = linearizableRanges(op);
    if (ranges.length === 0) return;
    if (outcome.kind === "ok") {
      const revision = revisionOf(outcome.result) ?? 0;
      this.addSeen(revision);
      this.afterRead(this.replay.madeBy(revision + 1), calledAt);
      // A transaction may have left out the range of an old revision.
      if (op.type === "range" && op.revision > 0) this.afterRead(this.removalOf(op.revision), calledAt);
    }
    if (outcome.kind === "error" && outcome.message === Rejection.FutureRev)
      this.afterRead(this.replay.madeBy(Math.max(...ranges.map((range) => range.revision))), calledAt);
  }

  /** A client has seen this revision. */
  addSeen(revision: number): void {
    this.lastSeen = Math.max(this.lastSeen, this.replay.madeBy(revision)?.index ?? 0);
  }

  /** The time of each entry by its index. */
  times(endedAt: number): Map<number, number> {
    let pass = this.fromFirst();
    while (this.fromLast(pass.times)) pass = this.fromFirst();
    const { times, lastSettled } = pass;
    const lastSeen = Math.max(this.lastSeen, lastSettled);
    for (const [index, at] of times) if (index > lastSeen) times.set(index, Math.max(at, endedAt));
    return times;
  }

  private fromFirst(): { times: Map<number, number>; lastSettled: number } {
    const free = new Map<string, OperationRecord[]>();
    for (const call of this.calls) addTo(free, textOfCall(call), call);
    const times = new Map<number, number>();
    let time = 0;
    let lastSettled = 0;
    for (const step of this.replay.steps) {
      time = Math.max(time, this.neededAt.get(step) ?? 0);
      const call = removeCallOf(free.get(step.text) ?? [], step, time, this.equals.get(step));
      if (call !== undefined && isSettled(call.outcome)) lastSettled = step.index;
      // A write that returned before the read began cannot move after it. The checker then blames the read.
      const unseenAt = Math.min(
        this.unseenAt.get(step) ?? 0,
        call === undefined ? Number.MAX_VALUE : latestEffectTime(call),
      );
      time = Math.max(time, call?.calledAt ?? 0, unseenAt);
      times.set(step.index, time);
    }
    return { times, lastSettled };
  }

  /**
   * Gives each entry to the call that began last among those that had not returned by its time.
   * @returns whether an entry had to move to a later time
   */
  private fromLast(times: ReadonlyMap<number, number>): boolean {
    let hasMoved = false;
    for (const { steps, calls } of new Set(this.equals.values())) {
      // A surplus call is a violation whatever the times are. Moving entries for it would make all later
      // calls look wrong too.
      if (calls.size > steps.length) continue;
      const free = [...calls].sort((a, b) => b.calledAt - a.calledAt);
      for (const step of steps.toReversed()) {
        const time = times.get(step.index) ?? 0;
        const call = free.find(({ returnedAt }) => returnedAt >= time);
        if (call === undefined) continue;
        free.splice(free.indexOf(call), 1);
        if (call.calledAt <= time) continue;
        this.neededAt.set(step, call.calledAt);
        hasMoved = true;
      }
    }
    return hasMoved;
  }

  /** The compaction that removed what a revision needs. */
  private removalOf(revision: number): Step | undefined {
    return this.replay.compactions.find((step) => step.compactRevision > revision);
  }

  private afterRead(step: Step | undefined, calledAt: number): void {
    if (step !== undefined) this.unseenAt.set(step, Math.max(calledAt, this.unseenAt.get(step) ?? 0));
  }
}

/**
 * Removes the call that belongs to an entry from `calls`. Among those that had begun by `time`, it is the one
 * that returned first, since the others can wait for a later entry. If none had begun, it is the first to
 * begin.
 */
function removeCallOf(
  calls: OperationRecord[],
  step: Step,
  time: number,
  equals: Equals | undefined,
): OperationRecord | undefined {
  const responded = calls.filter((call) => equals?.calls.has(call));
  // A call without a response needs no entry, so it gets none that a call with a response needs.
  const isSpare = equals === undefined || responded.length < equals.steps.length - equals.steps.indexOf(step);
  const unknown = isSpare ? calls.filter(({ outcome }) => !isSettled(outcome)) : [];
  const [first] = [...responded, ...unknown].sort(
    (a, b) =>
      Math.max(a.calledAt, time) - Math.max(b.calledAt, time) || latestEffectTime(a) - latestEffectTime(b),
  );
  if (first === undefined) return undefined;
  calls.splice(calls.indexOf(first), 1);
  return first;
}

/** The group of each entry. An entry that fits no call with a response is left out. */
function equalsOf(allSteps: readonly Step[], calls: readonly OperationRecord[]): Map<Step, Equals> {
  const byText = new Map<string, Step[]>();
  for (const step of allSteps) addTo(byText, step.text, step);
  const byStep = new Map<Step, Equals>();
  for (const call of calls.filter(({ outcome }) => isSettled(outcome))) {
    const steps = (byText.get(textOfCall(call)) ?? []).filter((step) => isOutcome(call, step));
    const equals = byStep.get(steps[0]) ?? { steps, calls: new Set() };
    equals.calls.add(call);
    for (const step of steps) byStep.set(step, equals);
  }
  return byStep;
}

/** The expiry of a lease looks like a revoke call, so only a response proves that there was such a call. */
function mayHaveEntry({ op, outcome }: OperationRecord): boolean {
  return isWrite(op) && (op.type !== "leaseRevoke" || outcome.kind === "ok");
}

/** A call without a response may take effect at any later time. */
function latestEffectTime({ outcome, returnedAt }: OperationRecord): number {
  return isSettled(outcome) ? returnedAt : Number.MAX_VALUE;
}

function textOfCall({ op, outcome }: OperationRecord): string {
  if (op.type === "leaseGrant" && outcome.kind === "ok" && outcome.result.type === "leaseGrant")
    return grantText(outcome.result.id, op.ttl);
  return textOf(op as LoggedOp);
}

function isOutcome({ op, outcome }: OperationRecord, step: Step): boolean {
  if (outcome.kind === "error") return outcome.message === step.error;
  return (
    outcome.kind === "ok" &&
    step.result !== undefined &&
    difference(op, step.result, outcome.result) === undefined
  );
}

function linearizableRanges(op: OperationRecord["op"]): readonly RangeOp[] {
  if (op.type === "range") return op.serializable ? [] : [op];
  if (op.type !== "txn" || !isReadOnlyTxn(op)) return [];
  const ranges = [...op.success, ...op.failure].filter((inner): inner is RangeOp => inner.type === "range");
  return ranges.every((range) => range.serializable) ? [] : ranges;
}
