// Decides which steps of CI run, and when. It does no I/O.

import { COMMON } from "./paths.mjs";

/** @import { Step } from "./steps.mjs" */

/** A regular run plans to end by this minute, which leaves a margin within the hour. */
export const RUN_MINUTES = 56;
/** What the steps of every commit take on the machine on which the steps' `minutes` were measured. */
export const EVERY_COMMIT_MINUTES = 43;
/**
 * The minutes that the long suites may add on any machine. The short forms of all suites fit into the first
 * limit, which a test asserts. Suites that are not due stay within the second.
 */
export const DUE_MINUTES_MAX = 36;
export const TURN_MINUTES_MAX = 10;
/** However late it is, the suite that comes first runs. A test asserts that each short form fits. */
const MINUTES_MIN = 3.5;

/**
 * Returns the sum of `minutes` that still fits into the run. The time that the steps of every commit have taken
 * tells both what is left and how fast this machine is.
 * @param {number} elapsed minutes
 * @returns {number}
 */
export function minutesLeft(elapsed) {
  const left = ((RUN_MINUTES - elapsed) * EVERY_COMMIT_MINUTES) / elapsed;
  return Math.min(DUE_MINUTES_MAX, Math.max(MINUTES_MIN, left));
}

/**
 * Returns the first changed path that begins with one of `starts`. Unit tests and design notes reach no long suite.
 * @param {readonly string[]} starts
 * @param {readonly string[]} changed
 * @returns {string | undefined}
 */
function firstChanged(starts, changed) {
  const isInert = (path) => /^src\/.*(\.test\.ts|\.md)$/.test(path);
  return changed.find((path) => !isInert(path) && starts.some((start) => path.startsWith(start)));
}

/**
 * Chooses the long suites of a regular run. Those whose own paths have changed come first, and then those that
 * are due for a common path. Time that remains goes to their whole forms, and then to the other suites. Among
 * equals, the hash selects the first, so that they take turns.
 * @param {readonly Step[]} steps
 * @param {readonly string[]} changed paths
 * @param {string} hash of the commit
 * @param {number} minutesMax from `minutesLeft`
 * @returns {{ chosen: Map<Step, string>, postponed: Step[] }} each chosen step with the reason, and the suites that
 *   are due but do not fit
 */
export function chooseSuites(steps, changed, hash, minutesMax) {
  const all = steps.filter(({ when }) => when === "if changed");
  const first = Number.parseInt(hash.slice(0, 8), 16) % all.length;
  const suites = [...all.slice(first), ...all.slice(0, first)];
  const causeOf = (step) => firstChanged(step.paths, changed) ?? firstChanged(COMMON, changed);
  const due = new Set([
    ...suites.filter(({ paths }) => firstChanged(paths, changed)),
    ...suites.filter(causeOf),
  ]);
  let minutes = 0;
  const take = (more, limit = minutesMax) => {
    const fits = minutes + more <= limit;
    if (fits) minutes += more;
    return fits;
  };
  const admitted = [...due].filter((step) => take(step.minutes));
  const chosen = new Map();
  for (const step of admitted) {
    const whole = steps.find((other) => other.minutes !== undefined && other.includes?.includes(step.name));
    const fits = whole !== undefined && take(whole.minutes - step.minutes);
    chosen.set(fits ? whole : step, `${causeOf(step)} has changed`);
  }
  for (const step of suites) {
    if (!due.has(step) && take(step.minutes, Math.min(minutesMax, TURN_MINUTES_MAX)))
      chosen.set(step, "it is its turn");
  }
  return { chosen, postponed: [...due].filter((step) => !admitted.includes(step)) };
}

/**
 * Returns the steps of `--all`: each one that no other step includes.
 * @param {readonly Step[]} steps
 * @returns {Step[]}
 */
export function everything(steps) {
  const included = steps.flatMap(({ includes = [] }) => includes);
  return steps.filter(({ name }) => !included.includes(name));
}

/**
 * Returns the wanted steps and all that they need, in the order of `steps`.
 * @param {readonly Step[]} steps each of which needs only earlier ones
 * @param {(step: Step) => boolean} isWanted
 * @returns {Step[]}
 */
export function select(steps, isWanted) {
  const names = new Set(steps.filter(isWanted).map(({ name }) => name));
  for (const step of steps.toReversed()) {
    if (names.has(step.name)) for (const name of step.needs) names.add(name);
  }
  return steps.filter(({ name }) => names.has(name));
}

/**
 * Returns the first waiting step that may start now. A step that is larger than the capacity runs alone.
 * @param {readonly Step[]} waiting
 * @param {readonly Step[]} running
 * @param {ReadonlySet<string>} passed
 * @param {number} capacity in cores
 * @returns {Step | undefined}
 */
export function nextStep(waiting, running, passed, capacity) {
  const free = running.reduce((rest, { cores }) => rest - cores, capacity);
  const fits = (step) => running.length === 0 || step.cores <= free;
  const isLocked = ({ lock }) => lock !== undefined && running.some((other) => other.lock === lock);
  return waiting.find(
    (step) => step.needs.every((name) => passed.has(name)) && fits(step) && !isLocked(step),
  );
}
