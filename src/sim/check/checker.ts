// The interface of a checker: a function that takes the recorded history of a cluster test (client calls,
// responses and applied entries) and returns the violations of one guarantee. Each checker has a file of its
// own and is listed in all.ts.

import type { History } from "../history.js";

export interface Violation {
  /** Name of the checker. */
  readonly checker: string;
  /** One line: the broken guarantee and the facts. */
  readonly message: string;
  /** Simulated time at which the violation became visible. NaN if there is no single moment. */
  readonly time: number;
  /** The records that show the violation, for the report. */
  readonly evidence: readonly unknown[];
}

export interface Checker {
  readonly name: string;
  /** Returns an empty list if the history keeps the guarantee. */
  check(history: History): Violation[];
}
