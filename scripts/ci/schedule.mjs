// Decides which steps of CI run, and when. It does no I/O.

/** @import { Step } from "./steps.mjs" */

/**
 * Returns the turn of a commit, from 1 to `turns`.
 * @param {string} hash
 * @param {number} turns
 * @returns {number}
 */
export function turnOf(hash, turns) {
  return 1 + (Number.parseInt(hash.slice(0, 8), 16) % turns);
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
