// The durations of a run. Each wait also ends at the operator's --timeout.

/** The pause before the next observation, while a run waits. */
export const POLL_MS = 400;
/** A member or a quorum counts as down only once it has been for this long, which outlasts an election. */
export const DOUBT_MS = 3000;
/** How long a run waits for a state that passes by itself within seconds, if it passes at all. */
export const BRIEF_MS = 15_000;
/** A member loads a changed certificate within a second. */
export const RELOAD_MS = 1500;
/** An action that has succeeded this often in one turn, and is still needed, has no effect. */
export const REPEATS_MAX = 5;

export const DIAL_TIMEOUT_MS = 2000;
export const PROBE_TIMEOUT_MS = 5000;
export const CHANGE_TIMEOUT_MS = 10_000;
export const HASH_TIMEOUT_MS = 300_000;
export const SNAPSHOT_TIMEOUT_MS = 3_600_000;
