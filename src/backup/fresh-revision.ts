// Chooses the revision at which a recovered or restored cluster starts. Lost members, and earlier recoveries and
// restores, may have served revisions of which nothing has a record. So the revision is derived from the clock,
// which rises faster than a cluster writes, and therefore passes whatever has followed an earlier choice.

/** The clock's revision stays below 10^14 until 2056. Lua, for one, prints larger numbers inexactly. */
const CLOCK_EPOCH_MS = Date.UTC(2025, 0);
const CLOCK_REVISIONS_PER_MS = 100;
const MAX_BUMP = 1e9;

/**
 * Returns the clock's revision. Running ahead of it would let a later choice, which may know nothing of this one,
 * fall below. Only a wrong clock or a bump by hand puts `highest` ahead. Its lead is then added once more, for the
 * writes that have left no record.
 * @param highest the highest revision that is known to have been used
 */
export function freshRevision(highest: number, wallTimeMs: number): number {
  const byClock = Math.floor((wallTimeMs - CLOCK_EPOCH_MS) * CLOCK_REVISIONS_PER_MS);
  return highest < byClock ? byClock : highest + Math.min(highest - byClock + 1, MAX_BUMP);
}
