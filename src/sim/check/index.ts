// The exports of the checkers, which decide whether a simulated or real cluster kept its guarantees. A
// checker is a pure function that takes the recorded history of a test run and returns the violations of one
// guarantee, such as linearizability. all.ts lists them.

export { CHECKERS as ALL_CHECKERS, checkHistory } from "./all.js";
export type { Checker, Violation } from "./checker.js";
export { withEarliestPoints } from "./earliest-points.js";
