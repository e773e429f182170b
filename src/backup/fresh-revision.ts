// Chooses the revision at which a recovered or restored cluster starts. Lost members, and earlier recoveries and
// restores, may have served revisions of which nothing has a record. So the revision is derived from the clock,
// which rises faster than a cluster writes, and therefore passes whatever has followed an earlier choice.

/** The clock's revision stays below 10^14 until 2056. Lua, for one, prints larger numbers inexactly. */
const CLOCK_EPOCH_MS = Date.UTC(2025, 0);
const CLOCK_REVISIONS_PER_MS = 100;
/** What is added to a revision that is ahead of the clock's. */
const USUAL_BUMP = 1e9;

/** @param highest the highest revision that is known to have been used */
export function freshRevision(highest: number, wallTimeMs: number): number {
  const byClock = Math.floor((wallTimeMs - CLOCK_EPOCH_MS) * CLOCK_REVISIONS_PER_MS);
  return highest < byClock ? byClock : highest + USUAL_BUMP;
}
