// How the store asks for memory. It has no bound of its own on a response or on the events of a revision. It claims
// their memory while they grow, and gives up only if the member has measured that no more is free.
//
// The answers differ between members, so they may affect what a client is sent, but never what is written.

import type { ClaimResult, FreeMemory } from "#base";

export const UNLIMITED_MEMORY: FreeMemory = { claim: () => "granted" };

/** A claim reaches this far ahead of the use. It is small, because the next measurement sees only what is used. */
export const CLAIM_STEP_BYTES = 1024 * 1024;

/** The memory of one response or one revision's events, which is claimed in steps. */
export class GrowingClaim {
  private spareBytes: number;
  private isDenied = false;

  /** @param firstBytes what may be used without a claim, however little memory is free */
  constructor(
    private readonly memory: FreeMemory,
    private readonly firstBytes: number,
  ) {
    this.spareBytes = firstBytes;
  }

  reset(): void {
    this.spareBytes = this.firstBytes;
    this.isDenied = false;
  }

  use(bytes: number): void {
    this.spareBytes -= bytes;
  }

  /** Claims more if what was granted is used up. A denial holds until `reset`. */
  renew(): ClaimResult {
    if (this.spareBytes >= 0) return "granted";
    if (this.isDenied) return "denied";
    const result = this.memory.claim(CLAIM_STEP_BYTES - this.spareBytes);
    if (result === "granted") this.spareBytes = CLAIM_STEP_BYTES;
    this.isDenied = result === "denied";
    return result;
  }
}
