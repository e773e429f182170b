// Finds the members that respond but receive no entries, for --strict-reconfig-check. A link that drops large
// packets still passes heartbeats and status queries, so only the member's log shows that a quorum cannot use it.

import { type Clock, sleep } from "#base";
import type { PeerStatus } from "#peer";
import type { MemberId } from "#proto";
import { TICK_MS } from "#replica";

/** How long a member that lacks committed entries may take to get one more. */
const PROGRESS_MS_MAX = 2000;

/** Undefined if it is unknown, which does not count against the member. */
export type LogPosition = Pick<PeerStatus, "commit" | "last"> | undefined;

/** Returns those of the members that lack a committed entry, and whose log does not grow. */
export async function notReplicating(
  ids: readonly MemberId[],
  positionOf: (id: MemberId) => Promise<LogPosition>,
  clock: Clock,
): Promise<MemberId[]> {
  const positions = await Promise.all(ids.map(positionOf));
  const committed = Math.max(...positions.map((position) => position?.commit ?? 0));
  const untilMs = clock.now() + PROGRESS_MS_MAX;
  const replicates = async (id: MemberId, from: LogPosition): Promise<boolean> => {
    if (from === undefined || from.last >= committed) return true;
    while (clock.now() < untilMs) {
      await sleep(clock, TICK_MS);
      if (((await positionOf(id))?.last ?? 0) > from.last) return true;
    }
    return false;
  };
  const results = await Promise.all(ids.map((id, i) => replicates(id, positions[i])));
  return ids.filter((_, i) => !results[i]);
}
