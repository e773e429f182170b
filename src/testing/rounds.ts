// Bounds the loops of tests. A test's timeout cannot end a loop that never returns to the event loop.

/** Yields for as long as `condition` is true, and fails if it still is after `roundsMax` rounds. */
export function* roundsWhile(condition: () => boolean, roundsMax = 1000): Generator<void, void> {
  for (let round = 0; condition(); round++) {
    if (round === roundsMax) throw new Error(`still true after ${roundsMax} rounds: ${condition}`);
    yield;
  }
}
