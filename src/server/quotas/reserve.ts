// Decides how far a put may exceed the quota of its prefix. A tenant must be able to get out, and that takes writes:
// Kubernetes updates an object before it deletes it, and its controllers keep their leadership by writing.
//
// The reserve has tiers, so that each kind of runaway stops before it has used up what the next kind of write needs.
// The higher a tier, the less a value may grow there. So history fills it, which compaction frees, and not live data.

/** How far one kind of put may go. Both figures are multiples of the prefix's limit. */
export interface Tier {
  /** The use of the prefix up to which the put is admitted. */
  readonly use: number;
  /** What it must leave free of the space quota, because a full database stops every tenant. */
  readonly leavesFree: number;
}

const TIERS = {
  runaway: { use: 1, leavesFree: 0 },
  ordinary: { use: 1.5, leavesFree: 1 / 2 },
  /**
   * The objects that fill the limit are each stored a second time, with the mark, and then get a tombstone. For the
   * smallest objects, the mark and the tombstone add up to three quarters of their cost.
   */
  deletionMark: { use: 2.75, leavesFree: 1 / 2 },
  renewal: { use: 3, leavesFree: 3 / 8 },
} as const satisfies Record<string, Tier>;

/** The value of a lock, or of an API server's registration. */
const TINY_VALUE_BYTES = 256;
/** The record of a leader election. */
const SMALL_VALUE_BYTES = 4096;
/** What Kubernetes adds to an object to mark it as being deleted. */
const MARK_BYTES = 256;
/** The encoded length of a timestamp or a counter varies. */
const JITTER_BYTES = 16;
/** A key whose own history takes this share of the limit is being rewritten in a loop. */
const LOOP_SHARE = 1 / 8;

export interface PutFacts {
  readonly valueBytes: number;
  /** About how much was written to the key since the last compaction. Undefined if the key does not exist. */
  readonly historyBytes: number | undefined;
  /** Reads the size of the key's current value. */
  storedBytes(): number;
}

export function tierOf({ valueBytes, historyBytes, storedBytes }: PutFacts, limitBytes: number): Tier {
  if (historyBytes === undefined) return valueBytes > TINY_VALUE_BYTES ? TIERS.runaway : TIERS.ordinary;
  if (historyBytes > LOOP_SHARE * limitBytes) return TIERS.runaway;
  const growthBytes = valueBytes - storedBytes();
  if (growthBytes > MARK_BYTES) return TIERS.ordinary;
  return growthBytes > JITTER_BYTES || valueBytes > SMALL_VALUE_BYTES ? TIERS.deletionMark : TIERS.renewal;
}
