// Judges a row: what succeeds on the Go etcd must succeed on etcd-ts, in at most twice its time plus a second.

/**
 * @typedef {Record<string, { ms?: number, error?: string }>} Steps
 * @typedef {{ steps: Steps, error?: string }} Run `error` is set if the script did not reach its end
 * @typedef {{ verdict: "ok" | "SLOW" | "FAILED" | "BROKEN", notes: string[] }} Judgement
 *   `SLOW` has missed only the time bound. `BROKEN` shows nothing, because it does not work with the Go etcd.
 */

/** @param {Run} run @returns {boolean} */
export function isFlawless({ steps, error }) {
  return error === undefined && Object.values(steps).every((step) => step.error === undefined);
}

/** @param {Run} ours @param {Run} oracle @returns {Judgement} */
export function judge(ours, oracle) {
  const notes = { FAILED: [], BROKEN: [], SLOW: [], ok: [] };
  if (ours.error !== undefined) notes.FAILED.push(ours.error);
  if (oracle.error !== undefined) notes.BROKEN.push(`on Go: ${oracle.error}`);
  for (const [name, { ms, error }] of Object.entries(ours.steps)) {
    const theirs = oracle.steps[name];
    if (theirs === undefined) continue;
    if (theirs.error !== undefined)
      notes.ok.push(`${name}: fails ${error === undefined ? "only on Go" : "on both"}`);
    else if (error !== undefined) notes.FAILED.push(`${name}: ${error}`);
    else if (ms > 2 * theirs.ms + 1000) notes.SLOW.push(`${name} took ${ms} ms, and ${theirs.ms} ms on Go`);
  }
  const verdict = Object.keys(notes).find((kind) => notes[kind].length > 0) ?? "ok";
  return { verdict, notes: [...new Set(Object.values(notes).flat())] };
}
