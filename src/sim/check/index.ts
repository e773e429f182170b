// The exports of the checkers. A checker is a pure function that takes the history of a run and returns the
// violations of one guarantee. all.ts lists them.

export { CHECKERS as ALL_CHECKERS, checkHistory } from "./all.js";
export type { Checker, Violation } from "./checker.js";
export { withEarliestPoints } from "./earliest-points.js";
