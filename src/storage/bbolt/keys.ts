// The order of keys within a bucket: lexicographic by bytes. In the revision log (the `key` bucket), only the
// first 17 bytes are compared, because the tombstone marker that may follow them is not part of the revision.

export const REVISION_KEY = 17;

/** Returns how many leading bytes identify a key in this bucket. */
export function significantBytes(bucket: string): number {
  return bucket === "key" ? REVISION_KEY : Number.MAX_SAFE_INTEGER;
}

/**
 * Returns a negative number, zero or a positive number if the first key sorts before, equal to or after the
 * second.
 */
export function compareKeys(
  a: Uint8Array,
  aStart: number,
  aLength: number,
  b: Uint8Array,
  bStart: number,
  bLength: number,
  significant: number,
): number {
  const aEnd = Math.min(aLength, significant);
  const bEnd = Math.min(bLength, significant);
  const end = Math.min(aEnd, bEnd);
  for (let i = 0; i < end; i++) {
    const difference = a[aStart + i] - b[bStart + i];
    if (difference !== 0) return difference;
  }
  return aEnd - bEnd;
}
