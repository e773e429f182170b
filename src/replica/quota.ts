// Compares the size of the database with --quota-backend-bytes. A write that would exceed the quota is
// rejected before it is proposed, and raises the NOSPACE alarm, under which every member rejects such writes
// (server/tasks/no-space.ts).

import { DEFAULT_QUOTA_BYTES } from "#config";

/** What `Quota` needs of the backend. */
interface Measured {
  /** The size in bytes. */
  sizeOnDisk(): number;
  /** The same without the free pages. */
  sizeInUse(): number;
}

export class Quota {
  /** Bytes allowed on disk; Infinity when the quota is off. */
  readonly bytes: number;
  /** The value for clients and metrics: the quota in bytes, or the negative number that disables it. */
  readonly reported: number;

  /** @param configured in bytes; 0 means the default, and a negative number disables the quota */
  constructor(
    configured: number,
    readonly backend: Measured,
  ) {
    this.reported = configured === 0 ? DEFAULT_QUOTA_BYTES : configured;
    this.bytes = configured < 0 ? Number.POSITIVE_INFINITY : this.reported;
  }

  /** Whether the database plus `pendingBytes` uses at least half of the quota. */
  isHalfUsedWith(pendingBytes: number): boolean {
    return (this.backend.sizeOnDisk() + pendingBytes) * 2 >= this.bytes;
  }

  /** What can still be written. It includes the free pages of the file, which are used before the file grows. */
  get freeBytes(): number {
    return this.bytes - this.backend.sizeInUse();
  }

  /** Whether at least a fifth of the quota is free. */
  get hasRoom(): boolean {
    return this.backend.sizeOnDisk() * 5 <= this.bytes * 4;
  }

  /** Whether a write of this estimated size would exceed the quota. */
  exceededBy(cost: number): boolean {
    return cost > 0 && this.backend.sizeOnDisk() + cost > this.bytes;
  }
}
