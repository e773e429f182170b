// Counts the work of a write or transaction, to tell when its current step is over. Where the steps end must
// never affect the result, because it differs between members.

import { STEP_BYTES_PER_KEY } from "./limits.js";

/** The keys that one step visits, puts or deletes. That takes between 0.05 and 5 ms. */
export const STEP_KEYS = 1024;

export class StepBudget {
  /** The keys that the current step may still handle. */
  left = 0;

  /** @param stepKeys returns the size of the next step, which is at least 1 */
  constructor(private readonly stepKeys: () => number = () => STEP_KEYS) {}

  reset(): void {
    this.left = this.stepKeys();
  }

  /** Counts stored bytes that were read or written. */
  addBytes(bytes: number): void {
    this.left -= Math.floor(bytes / STEP_BYTES_PER_KEY);
  }

  /** Counts keys. Returns true if that ends the step, in which case the caller yields. */
  spend(keys = 1): boolean {
    this.left -= keys;
    if (this.left > 0) return false;
    this.reset();
    return true;
  }
}
