// How a member recognizes its own log entries. Every member applies every entry, and gives the result to the
// client that waits for it. Mistaking one entry for another gives a client the wrong result.
//
// etcd compares only the request id: the low 16 bits of the member id, and a 48-bit counter that starts at
// the wall clock. Such ids collide when two member ids share these bits, or when the clock is set back across
// a restart. Our ids have the same layout, with three safeguards:
//
// - An entry also names its proposer (proto/raft-request.ts): a 64-bit value that differs for every member
//   and every run. We never take an entry with another proposer for our own, whatever its request id.
// - The prefix is one that no member of the cluster derives from its member id. Members that compare only the
//   request id, which are etcd and our earlier releases, therefore never take our entries for theirs.
// - Membership changes and leases have only an id. Their counter is shifted by a random distance.

import type { Random } from "#base";
import { EntryProposer, type MemberId } from "#proto";

const COUNTER_RANGE = 2 ** 48;
/** The counter starts at this multiple of the wall clock in milliseconds, as in etcd. */
const COUNTS_PER_MS = 256;
/** Every prefix has bit 14 set and bit 15 clear, so that every id is a positive int64 of nine bytes. */
const PREFIX_BASE = 0x4000;
const PREFIX_MASK = PREFIX_BASE - 1;

export class RequestIds {
  readonly proposer: EntryProposer;
  /** The high 16 bits of the next ids. */
  prefix: number;
  private readonly start: number;
  private readonly shift: number;
  private last: number;

  constructor(localId: MemberId, random: Random, wallTimeMs: number) {
    const run = (BigInt(random.uint32()) << 32n) | BigInt(random.uint32());
    this.proposer = new EntryProposer(localId ^ run);
    this.prefix = PREFIX_BASE | random.below(PREFIX_BASE);
    this.shift = randomBits(random, 48);
    this.start = (Math.floor(wallTimeMs) * COUNTS_PER_MS) % COUNTER_RANGE;
    this.last = this.start;
  }

  /** Changes the prefix if one of these members may use it. Call it whenever the members have changed. */
  avoid(members: readonly MemberId[]): void {
    const taken = new Set(members.map((id) => Number(id & BigInt(PREFIX_MASK))));
    while (taken.delete(this.prefix & PREFIX_MASK))
      this.prefix = PREFIX_BASE | ((this.prefix + 1) & PREFIX_MASK);
  }

  /** Returns the next sequence number. Sequence numbers always ascend, whereas the 48-bit counter wraps. */
  nextSequence(): number {
    return ++this.last;
  }

  /** The low 48 bits of the id of the entry with this sequence number. */
  counterOf(sequence: number): number {
    return sequence < COUNTER_RANGE ? sequence : sequence - COUNTER_RANGE;
  }

  /** The inverse of `counterOf`. */
  sequenceOf(counter: number): number {
    return counter > this.start ? counter : counter + COUNTER_RANGE;
  }

  /** The id of a membership change or a lease, which has to be unique without a proposer. */
  standaloneId(sequence: number): bigint {
    return (BigInt(this.prefix) << 48n) | BigInt.asUintN(48, BigInt(sequence + this.shift));
  }

  /** The inverse of `standaloneId`. */
  sequenceOfStandalone(id: bigint): number {
    return this.sequenceOf(Number(BigInt.asUintN(48, id - BigInt(this.shift))));
  }
}

/** Returns a uniform integer below 2^bits. @param bits from 32 to 53 */
export function randomBits(random: Random, bits: number): number {
  return random.below(2 ** (bits - 32)) * 2 ** 32 + random.uint32();
}
