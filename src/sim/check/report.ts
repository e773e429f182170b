// Collects the violations of one guarantee, such as durability, that are found in a simulated run. Only the
// first few are kept, since a broken run usually violates the same rule again and again.

import type { Violation } from "./checker.js";

const VIOLATIONS_MAX = 20;

export class Report {
  readonly violations: Violation[] = [];

  constructor(private readonly checker: string) {}

  /** @param time when it became visible; NaN if there is no single moment */
  add(message: string, time: number, ...evidence: unknown[]): void {
    if (this.violations.length === VIOLATIONS_MAX) return;
    this.violations.push({ checker: this.checker, message, time, evidence });
  }
}
