// Measures on the leader how many seconds of acknowledged writes each standby may lack. The leader notes its
// visible index and the time. Once the standby has fsynced that index, it has every write up to that time, and the
// leader notes the next pair. That needs no messages and no synchronized clocks, and works while the standby is
// down. The result is between the true lag and about twice that. A new leader starts at zero.

import type { Membership } from "#cluster";
import { isStandby, type MemberId } from "#proto";
import type { Replica } from "#replica";
import type { BackgroundTask } from "./background-task.js";

export interface Lag {
  readonly ms: number;
  /** The standby has every write that was acknowledged before this time. */
  readonly completeAtMs: number;
  /** The index that it has yet to confirm, and when that was noted. */
  readonly awaited: { readonly index: number; readonly atMs: number };
}

export class StandbyLag implements BackgroundTask {
  /** Empty unless this member leads. */
  lags: ReadonlyMap<MemberId, Lag> = new Map();

  constructor(
    private readonly members: Pick<Membership, "list">,
    private readonly replica: Pick<Replica, "isLeader" | "links" | "node">,
  ) {}

  onTick(nowMs: number): void {
    const { isLeader, links, node } = this.replica;
    const hasStandby = isLeader && this.members.list().some(isStandby);
    if (!hasStandby && this.lags.size === 0) return;
    const standbys = hasStandby ? node.status().members.filter(isStandby) : [];
    this.lags = new Map(
      standbys.map(({ id, match }) => {
        // A standby that is down counts as behind even if there are no writes.
        const durable = links.activeSince(id) === undefined ? 0 : match;
        return [id, nextLag(this.lags.get(id), durable, node.visibleIndex, nowMs)];
      }),
    );
  }
}

/** @param durable the last index that the standby is known to have fsynced */
export function nextLag(last: Lag | undefined, durable: number, commit: number, nowMs: number): Lag {
  const awaited = { index: commit, atMs: nowMs };
  if (last === undefined || durable >= commit) return { ms: 0, completeAtMs: nowMs, awaited };
  if (durable < last.awaited.index) return { ...last, ms: nowMs - last.completeAtMs };
  return { ms: nowMs - last.awaited.atMs, completeAtMs: last.awaited.atMs, awaited };
}
