// Free memory for tests. What it grants stays used, and its garbage is in the way until `collect` is called.

import type { ClaimResult, FreeMemory } from "#base";

export class TestMemory implements FreeMemory {
  grantedBytes = 0;

  constructor(
    public freeBytes: number,
    private garbageBytes = 0,
  ) {}

  claim(bytes: number): ClaimResult {
    if (this.grantedBytes + this.garbageBytes + bytes > this.freeBytes)
      return this.garbageBytes > 0 ? "unmeasured" : "denied";
    this.grantedBytes += bytes;
    return "granted";
  }

  collect(): void {
    this.garbageBytes = 0;
  }
}
