// Compares every write on its own: the revisions that our state machine creates with those that a watch on
// the member delivers. Either side may be ahead, so each has a queue. This file is pure.
//
// A revision counts as equal only if both sides delivered it. One that the watch skipped, or that did not
// fit into a queue, is reported as missed. Neither side is ever made to wait, because a watcher that falls
// behind makes the member scan its history.

import { crc32c, latin1Text, Ring } from "#base";
import type { KeyValue } from "#proto";
import { WAITING_CHANGES_MAX } from "./limits.js";

/** A version of a key, with a checksum in place of its value. The version of a deleted key is 0. */
export interface Change {
  /** One character per byte. */
  readonly key: string;
  readonly value: number;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

export interface Revision {
  readonly revision: number;
  readonly changes: Change[];
}

/** A revision of the copy, and the entry that created it. */
export interface OurRevision extends Revision {
  readonly index: number;
}

/** The first place at which two lists of changes differ. At least one side has a change there. */
export interface Unequal {
  readonly ours: Change | undefined;
  readonly theirs: Change | undefined;
}

export interface Mismatch extends Unequal {
  readonly revision: number;
  /** The entry that created the revision in the copy, if any. */
  readonly index: number | undefined;
  /** The entry that created the previous revision. */
  readonly afterIndex: number;
}

export interface Tally {
  onEqual(): void;
  onMissed(revision: number): void;
}

export class ChangeMatcher {
  /** The first mismatch. Nothing is compared after it. */
  mismatch: Mismatch | undefined;
  private readonly ours = new Queue<OurRevision>();
  private readonly theirs = new Queue<Revision>();
  /** The last revision that has left our queue, and its entry. */
  private last: { readonly revision: number; readonly index: number } | undefined;

  constructor(
    private readonly tally: Tally,
    private readonly changesMax = WAITING_CHANGES_MAX,
  ) {}

  /** Whether the copy has revisions that the watch has not delivered yet. */
  get isWaiting(): boolean {
    return this.mismatch === undefined && this.ours.first !== undefined;
  }

  /** Sets the state of the snapshot. The watch may deliver events earlier, but the copy may not. */
  begin(revision: number, index: number): void {
    this.last = { revision, index };
    this.match();
  }

  addOurs(revision: OurRevision): void {
    this.ours.push(revision);
    this.match();
    while (this.isWaiting && this.ours.changes > this.changesMax && this.ours.first !== revision) this.miss();
  }

  /** @param events whole revisions, in order */
  addTheirs(events: readonly KeyValue[]): void {
    for (let at = 0; at < events.length;) {
      const revision = events[at].modRevision;
      const changes: Change[] = [];
      while (events[at]?.modRevision === revision) changes.push(changeOf(events[at++]));
      if (this.theirs.changes < this.changesMax) this.theirs.push({ revision, changes });
      this.match();
    }
  }

  /** Reports the revisions that are still waiting for the watch as missed. */
  giveUp(): void {
    while (this.isWaiting) this.miss();
  }

  /** Takes a revision that only one side has as the mismatch, once it is certain that the other lacks it. */
  blame(revision: number): void {
    const [ours, theirs] = [this.ours.first, this.theirs.first];
    if (ours?.revision === revision) this.found(revision, ours.index, ours.changes, []);
    else if (theirs?.revision === revision) this.found(revision, undefined, [], theirs.changes);
  }

  private match(): void {
    while (this.last !== undefined && this.mismatch === undefined) {
      const [ours, theirs] = [this.ours.first, this.theirs.first];
      if (theirs === undefined) return;
      if (theirs.revision <= this.last.revision) this.theirs.shift();
      else if (ours === undefined) return;
      else if (ours.revision < theirs.revision) this.miss();
      else if (!this.found(ours.revision, ours.index, ours.changes, theirs.changes)) {
        this.last = this.ours.shift();
        this.tally.onEqual();
      }
    }
  }

  private found(revision: number, index: number | undefined, ours: Change[], theirs: Change[]): boolean {
    const unequal = firstUnequal(ours, theirs);
    if (unequal !== undefined)
      this.mismatch ??= { ...unequal, revision, index, afterIndex: this.last!.index };
    return unequal !== undefined;
  }

  private miss(): void {
    this.last = this.ours.shift();
    this.tally.onMissed(this.last.revision);
  }
}

class Queue<T extends Revision> {
  changes = 0;
  private readonly ring = new Ring<T>();

  get first(): T | undefined {
    return this.ring.peek();
  }

  push(revision: T): void {
    this.ring.push(revision);
    this.changes += revision.changes.length;
  }

  shift(): T {
    const revision = this.ring.shift()!;
    this.changes -= revision.changes.length;
    return revision;
  }
}

export function changeOf({ key, value, createRevision, modRevision, version, lease }: KeyValue): Change {
  return { key: latin1Text(key), value: crc32c(0, value), createRevision, modRevision, version, lease };
}

const FIELDS = ["key", "value", "lease", "version", "createRevision", "modRevision"] as const;

export function firstUnequal(ours: readonly Change[], theirs: readonly Change[]): Unequal | undefined {
  for (let i = 0; i < Math.max(ours.length, theirs.length); i++) {
    const [a, b] = [ours.at(i), theirs.at(i)];
    if (a === undefined || b === undefined || FIELDS.some((field) => a[field] !== b[field]))
      return { ours: a, theirs: b };
  }
  return undefined;
}

/** Says how two versions of one key differ, without the value. */
export function describeVersions(ours: Change, theirs: Change): string {
  if (theirs.version === 0) return "etcd deleted the key, and etcd-ts wrote it";
  if (ours.version === 0) return "etcd wrote the key, and etcd-ts deleted it";
  const fields = FIELDS.filter((field) => ours[field] !== theirs[field]);
  return fields
    .map((field) => {
      if (field === "value") return "the values differ";
      const radix = field === "lease" ? 16 : 10;
      return `${field} is ${theirs[field].toString(radix)} in etcd and ${ours[field].toString(radix)} in etcd-ts`;
    })
    .join("; ");
}
