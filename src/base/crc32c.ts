// CRC-32C (Castagnoli, reflected polynomial 0x82f63b78) with eight tables, eight bytes a step ("slicing by 8"). WAL records, snapshot files
// and HashKV are all sums of this kind. Hot: the WAL sums every byte that it writes. Programs that read and write large values replace the
// sum of long input with one that uses the processor's own instruction (`sumLongInputBy`).

const POLYNOMIAL = 0x82f63b78;
const [T0, T1, T2, T3, T4, T5, T6, T7] = buildTables();
/** Below this a call into native code costs more than it saves. */
const LONG_MIN = 2048;

/** Continues a sum over all of the bytes, as `crc32c` does; undefined if it cannot. */
export type LongSum = (bytes: Uint8Array, crc: number) => number | undefined;

let sumLong: LongSum | undefined;

/** From now on input of some length is summed by this function, which must give the same sums; undefined for the tables. */
export function sumLongInputBy(sum: LongSum | undefined): void {
  sumLong = sum;
}

/**
 * Table t has the sums of one byte that t zeros follow. The sum of a byte is the exclusive or of those of its bits, and each bit is one step of the
 * division from the one before. Every start pays for this loop, and the usual longer one makes V8 optimize it, which costs more still.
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
 * @param crc sum so far as unsigned 32-bit, 0 at the start
 * @returns the new sum as unsigned 32-bit
 */
export function crc32c(crc: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  const sum = end - start < LONG_MIN ? undefined : sumLong?.(bytes.subarray(start, end), crc);
  if (sum !== undefined) return sum;
  let c = ~crc;
  // An integer to the engine whatever the callers have computed it with: the loop takes half the time.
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
