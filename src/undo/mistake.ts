// Decides from the history where a mistake ends. Unless the operator names its end, it is the first revision that
// changed the selected keys. A deletion often takes many revisions, so if that revision began one, it continues
// until the deletions pause. Only their times tell a later decision from a loop or a controller. A revision that
// deletes several keys is the work of neither, so it is the whole mistake.

import { latin1Text } from "#base";
import type { Change, Gap } from "./cluster-history.js";
import { type Facts, isSame } from "./plan.js";

/** Twice the time that Kubernetes gives a pod to stop, by default. */
const PAUSE_MS = 60_000;

export interface Mistake extends Pick<Facts, "until" | "deletedAt" | "deletionsUntil"> {
  /** Whether deletions after `deletionsUntil` could also be part of it. */
  readonly mayContinue: boolean;
  /** The last revision that brought a key of the mistake back to the target, as an earlier undo does; 0 if none has. */
  readonly repairedAt: number;
  readonly gaps: readonly Gap[];
}

/** @param given the end that the operator has named */
export async function mistakeOf(
  changes: AsyncIterable<Change | Gap> | Iterable<Change | Gap>,
  { atTarget, current }: Pick<Facts, "atTarget" | "current">,
  target: number,
  given: number | undefined,
): Promise<Mistake> {
  const deletedAt = new Map<string, number>();
  const gaps: Gap[] = [];
  const firstKeys = new Set<string>();
  /** Whether one of `firstKeys` was deleted. Kubernetes, for example, first marks an object as terminating. */
  let isDeletion = false;
  let firstDeletions = 0;
  const pause = new FirstPause();
  let until = given;
  /** The keys that the mistake has changed, and that are not back yet. */
  const damaged = new Set<string>();
  let repairedAt = 0;
  for await (const change of changes) {
    if (!("key" in change)) {
      gaps.push(change);
      // The first change may be in the gap, so no write can be assumed to be the mistake.
      until ??= target;
      pause.countFrom(undefined);
      continue;
    }
    if (until === undefined) pause.countFrom(change.timeMs);
    until ??= change.revision;
    const name = latin1Text(change.key);
    const isBack = isSame(atTarget.get(name), change.after);
    // A key of the target that is created without a known deletion was deleted in a gap.
    const wasLostInGap = change.after?.createRevision === change.revision && !deletedAt.has(name);
    if (isBack && (damaged.delete(name) || wasLostInGap)) repairedAt = change.revision;
    if (!isBack && change.revision <= until) damaged.add(name);
    if (!atTarget.has(name)) continue;
    if (change.revision === until) firstKeys.add(name);
    if (change.after !== undefined) {
      deletedAt.delete(name);
      continue;
    }
    deletedAt.set(name, change.revision);
    pause.onDeletion(change);
    if (given === undefined && change.revision === until && ++firstDeletions > 1) pause.endAt(until);
    if (change.revision <= pause.afterRevision) damaged.add(name);
    isDeletion ||= firstKeys.has(name);
  }
  until ??= target;
  if (gaps.length > 0 && target < until && until <= gaps[0].after) {
    for (const name of atTarget.keys()) {
      if (current.has(name) || deletedAt.has(name)) continue;
      deletedAt.set(name, gaps[0].upTo);
      isDeletion ||= firstKeys.has(name);
    }
  }
  const mayContinue = given === undefined && (until === target || isDeletion);
  const deletionsUntil = mayContinue ? pause.afterRevision : until;
  return { until, deletedAt, deletionsUntil, mayContinue, repairedAt, gaps };
}

/** Finds the first pause between deletions. */
class FirstPause {
  afterRevision = Number.POSITIVE_INFINITY;
  /** The time of the last deletion, or else of the first change. */
  private lastMs: number | undefined;

  countFrom(timeMs: number | undefined): void {
    this.lastMs = timeMs;
  }

  endAt(revision: number): void {
    this.afterRevision = Math.min(this.afterRevision, revision);
  }

  /** Times begin anew after a restart or a gap, which count as pauses. The Go etcd has none, and so shows no pause. */
  onDeletion({ revision, timeMs }: Change): void {
    if (timeMs !== undefined && (this.lastMs === undefined || timeMs - this.lastMs > PAUSE_MS))
      this.endAt(revision - 1);
    this.countFrom(timeMs);
  }
}
