// Decides when a member writes to the archive. The members elect no writer, because the leader may be a Go
// member and they may not even share a destination. Each member watches the end of the archive instead, and
// writes when an entry has been missing there for too long. The member that wrote last waits the shortest
// time, so it remains the only writer for as long as it keeps up. If two write at once, their segments
// overlap, which is harmless.

/** How long the last writer collects entries for one segment. */
export const WRITER_WAIT_MS = 4000;
/** How much longer the other members wait, which is the time that the writer has for its upload. */
const STANDBY_WAIT_MS = 2000;
/** No other member continues a segment with entries sooner than this. */
export const TAKEOVER_MS = WRITER_WAIT_MS + STANDBY_WAIT_MS;
/** The members take over one after the other, at this distance. */
const RANK_WAIT_MS = 500;
/** The same distance for beginning a history. It exceeds the interval at which a blocked member retries. */
const BEGIN_WAIT_MS = 1500;
const RANK_MAX = 3;
/** How often an idle cluster advances the time up to which the archive is complete. */
export const IDLE_WAIT_MS = 30_000;
/** The same where the files that record this time cannot be deleted, and so would pile up. */
export const UNTIDY_IDLE_WAIT_MS = 900_000;
/** This many empty segments in one group show that they are not being deleted. */
export const UNTIDY_SEGMENTS = 4;
/** How long a member waits for a history ID after its start, before it writes files without one. */
export const HISTORY_ID_WAIT_MS = 5000;
/** How long a member whose log lacks the next entry lets the others continue, before it declares a gap. */
export const GAP_WAIT_MS = 10_000;

/** What a member knows about itself and the end of the archive. */
export interface ArchiverState {
  /** The number of members with a lower ID. */
  readonly rank: number;
  readonly isOnlyMember: boolean;
  readonly wroteLast: boolean;
  /** How long ago it applied the oldest entry that the archive lacks; undefined if there is none. */
  readonly lagMs: number | undefined;
  /** How long the end of the archive has not changed. */
  readonly idleMs: number;
  /** Whether superseded empty segments remain in the archive. */
  readonly isUntidy: boolean;
}

export function isDue({ rank, wroteLast, lagMs, idleMs, isUntidy }: ArchiverState): boolean {
  const extraMs = wroteLast ? 0 : STANDBY_WAIT_MS + Math.min(rank, RANK_MAX) * RANK_WAIT_MS;
  const idleWaitMs = isUntidy ? UNTIDY_IDLE_WAIT_MS : IDLE_WAIT_MS;
  return (lagMs ?? 0) >= WRITER_WAIT_MS + extraMs || idleMs >= idleWaitMs + extraMs;
}

/**
 * Decides whether a member that can continue no history begins a new one.
 * @param isGap whether there is a history that another member's log may still continue
 * @param blockedMs how long this has been so, while the destination and a quorum were available
 */
export function mayBegin(
  { rank, isOnlyMember }: Pick<ArchiverState, "rank" | "isOnlyMember">,
  isGap: boolean,
  blockedMs: number,
): boolean {
  return isOnlyMember || blockedMs >= (isGap ? GAP_WAIT_MS : 0) + Math.min(rank, RANK_MAX) * BEGIN_WAIT_MS;
}
