// Interns lease IDs, so that a key needs only a 32-bit slot number (0 for no lease) instead of a 64-bit ID.
// Typically many keys share few leases. Each slot is reference counted, and is reused when its last key is
// gone.

import { type LeaseId, NO_LEASE } from "#proto";
import type { Pieces } from "./pieces.js";

export class LeaseSlots {
  private readonly slotOf = new Map<LeaseId, number>();
  private ids: LeaseId[] = [NO_LEASE];
  private users: number[] = [0];
  private readonly free: number[] = [];

  /** True if no key has a lease. */
  get isEmpty(): boolean {
    return this.slotOf.size === 0;
  }

  /** True if no revision that the index has recorded had a lease. */
  get isUnused(): boolean {
    return this.ids.length === 1;
  }

  /** The lease in a slot; NO_LEASE for slot 0. */
  id(slot: number): LeaseId {
    return this.ids[slot];
  }

  /** Returns the slot of a lease, and increments its reference count. */
  acquire(lease: LeaseId): number {
    if (lease === NO_LEASE) return 0;
    let slot = this.slotOf.get(lease);
    if (slot === undefined) {
      slot = this.free.pop() ?? this.ids.length;
      this.slotOf.set(lease, slot);
      this.ids[slot] = lease;
      this.users[slot] = 0;
    }
    this.users[slot]++;
    return slot;
  }

  *save(): Generator<ArrayBufferView> {
    yield BigInt64Array.from(this.ids);
    yield Uint32Array.from(this.users);
  }

  load(pieces: Pieces): void {
    this.ids = [...new BigInt64Array(pieces.memory())];
    this.users = [...pieces.words()];
    for (let slot = 1; slot < this.ids.length; slot++) {
      if (this.users[slot] > 0) this.slotOf.set(this.ids[slot], slot);
      else this.free.push(slot);
    }
  }

  /** Decrements a slot's reference count, and frees the slot at zero. */
  release(slot: number): void {
    if (slot === 0 || --this.users[slot] > 0) return;
    this.slotOf.delete(this.ids[slot]);
    this.free.push(slot);
  }
}
