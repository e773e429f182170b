// The guarantees of --auto-join that the other checkers do not cover, or would report only by their effects:
//
//   two clusters    No leader belongs to another cluster than the first, or began with a new cluster's log under
//                   an ID that has served before.
//   lost write      A leader has every entry that any member had applied when its process started.
//   removal         A voter is removed only if its disk was lost or replaced, or if all the others have dropped it
//                   from their lists.

import { hexId } from "#cluster";
import type { MemberId } from "#proto";
import type { Booted } from "#server";
import type { Life } from "../life.js";
import type { Recorder } from "../recorder.js";

export class AutoJoinChecks {
  /** The members that may be removed. */
  readonly removable = new Set<MemberId>();
  /** The members that have served clients as voters. */
  private readonly served = new Set<MemberId>();
  /** The members that have started from an empty disk although they had served. */
  private readonly reborn = new Set<MemberId>();
  private readonly appliedAtStart = new WeakMap<Life, number>();
  private highestApplied = 0;
  private clusterId: bigint | undefined;

  constructor(private readonly recorder: Recorder) {}

  onBooted(life: Life, { localId, origin }: Booted): void {
    this.appliedAtStart.set(life, this.highestApplied);
    if (origin.peers.length > 0 && this.served.has(localId)) this.reborn.add(localId);
  }

  afterStep(life: Life): void {
    const { server, memberId, place } = life;
    if (server === undefined || life.isOver) return;
    const { replica, booted, state } = server;
    this.highestApplied = Math.max(this.highestApplied, replica.appliedIndex);
    // A learner does not know that it is one until it has the log or a snapshot.
    if (life.services !== undefined && replica.confState.voters.includes(memberId)) this.served.add(memberId);
    if (!replica.isLeader) return;
    const { recorder } = this;
    this.clusterId ??= booted.clusterId;
    if (booted.clusterId !== this.clusterId || this.reborn.has(memberId))
      recorder.violate(
        "two clusters",
        `m${place} leads a cluster that was bootstrapped in the place of another`,
      );
    const applied = this.appliedAtStart.get(life) ?? 0;
    const last = replica.node.last.index;
    if (last < applied)
      recorder.violate("lost write", `m${place} leads with a log up to ${last}, but ${applied} was applied`);
    for (const id of this.served)
      if (state.members.isRemoved(id) && !this.removable.has(id))
        recorder.violate("removal", `${hexId(id)} was removed, although it has its data and is listed`);
  }
}
