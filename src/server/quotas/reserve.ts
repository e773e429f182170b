// Decides how far a put may exceed the quota of its prefix. A tenant must be able to get out, and that takes writes:
// Kubernetes updates an object before it deletes it, and its controllers keep their leadership by writing.
//
// The reserve has levels, so that each kind of runaway stops before it has used up what the next kind of write needs.
// The higher a level, the less a value may grow there. So history fills it, which compaction frees, and not live data.

/** The value of a lock, or of an API server's registration. */
const TINY_VALUE_BYTES = 256;
/** The record of a leader election. */
const SMALL_VALUE_BYTES = 4096;
/** Kubernetes adds up to 1.5 kB to an object while it deletes it. */
const GROWTH_BYTES = 2048;
/** Of that, it only depends on the mark that an object is being deleted. */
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

/** Returns the use, as a multiple of the limit, up to which the put is admitted. */
export function reserveFactor(
  { valueBytes, historyBytes, storedBytes }: PutFacts,
  limitBytes: number,
): number {
  if (historyBytes === undefined) return valueBytes <= TINY_VALUE_BYTES ? 1.5 : 1;
  if (historyBytes > LOOP_SHARE * limitBytes) return 1.25;
  const growthBytes = valueBytes - storedBytes();
  if (growthBytes > GROWTH_BYTES) return 1.25;
  if (growthBytes > MARK_BYTES) return 1.7;
  return growthBytes > JITTER_BYTES || valueBytes > SMALL_VALUE_BYTES ? 1.85 : 2;
}
