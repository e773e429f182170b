// CRC-32C (Castagnoli, reflected polynomial 0x82f63b78), the checksum of WAL records, snapshot files and
// HashKV. It uses the "slicing by 8" algorithm, which processes eight bytes per step with eight tables. This
// is a hot path, because the WAL checksums every byte that it writes. For long inputs, a caller can register
// a native implementation that uses the CPU's CRC instruction (`sumLongInputBy`).

const POLYNOMIAL = 0x82f63b78;
const [T0, T1, T2, T3, T4, T5, T6, T7] = buildTables();
/** Below this length, a call into native code costs more than it saves. */
const LONG_MIN = 384;

/** Continues a checksum over all of `bytes`, like `crc32c`. Returns undefined if it is unavailable. */
export type LongSum = (bytes: Uint8Array, crc: number) => number | undefined;

let sumLong: LongSum | undefined;

/**
 * Registers a function that computes the same checksum for long inputs. Pass undefined to use only the
 * tables.
 */
export function sumLongInputBy(sum: LongSum | undefined): void {
  sumLong = sum;
}

/**
 * Builds the tables. Table t holds the CRC of each byte value followed by t zero bytes. CRCs are linear, so
 * an entry is the XOR of the entries for its set bits, and each bit's entry is one division step from the
 * previous bit's. This runs at every startup. The textbook loop is longer and triggers V8's optimizing
 * compiler, which costs even more.
 */
function buildTables(): Int32Array[] {
  let sum = 1;
  return Array.from({ length: 8 }, () => {
    const table = new Int32Array(256);
    for (let bit = 128; bit > 0; bit >>= 1) {
      sum = sum & 1 ? (sum >>> 1) ^ POLYNOMIAL : sum >>> 1;
      for (let n = 0; n < 256; n += 2 * bit) table[n + bit] = table[n] ^ sum;
    }
    return table;
  });
}

/**
 * Continues a CRC-32C over `bytes[start, end)`.
 * @param crc the checksum so far as an unsigned 32-bit integer, initially 0
 * @returns the new checksum as an unsigned 32-bit integer
 */
export function crc32c(crc: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  const sum = end - start < LONG_MIN ? undefined : sumLong?.(bytes.subarray(start, end), crc);
  if (sum !== undefined) return sum;
  let c = ~crc;
  // `>>> 0` makes V8 treat the index as an integer however the caller computed it, which halves the loop's
  // time.
  let i = start >>> 0;
  for (const last = end - 8; i <= last; i += 8) {
    c ^= bytes[i] | (bytes[i + 1] << 8) | (bytes[i + 2] << 16) | (bytes[i + 3] << 24);
    c =
      T7[c & 0xff] ^
      T6[(c >>> 8) & 0xff] ^
      T5[(c >>> 16) & 0xff] ^
      T4[c >>> 24] ^
      T3[bytes[i + 4]] ^
      T2[bytes[i + 5]] ^
      T1[bytes[i + 6]] ^
      T0[bytes[i + 7]];
  }
  for (; i < end; i++) c = (c >>> 8) ^ T0[(c ^ bytes[i]) & 0xff];
  return ~c >>> 0;
}
