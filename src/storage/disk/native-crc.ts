// Computes checksums of long inputs with the CPU's CRC instructions, through the package @node-rs/crc32.
// That is faster than our CRC-32C in JavaScript and than Node's CRC-32; see docs/development/mechanisms.md.

import { crc32 as zlibCrc32 } from "node:zlib";
import { type LongSum, requireOf, sumLongInputBy } from "#base";

/** For shorter inputs, the native call costs as much as it saves. */
const LONG_BYTES = 8 * 1024;
/** Loading the package takes 6 ms, which pays off only after this many bytes. */
const WORTH_LOADING_BYTES = 40 << 20;

interface Package {
  readonly crc32c?: LongSum;
  readonly crc32?: (bytes: Uint8Array) => number;
}

let loaded: Package | undefined;
let longBytesSummed = 0;

/** Enables the native CRC-32C in this thread. The package is loaded at the first long input. */
export function useNativeCrc32c(): void {
  sumLongInputBy((bytes, crc) => {
    const sum = load().crc32c;
    sumLongInputBy(sum);
    return sum?.(bytes, crc);
  });
}

export function crc32(bytes: Uint8Array): number {
  if (bytes.length < LONG_BYTES) return zlibCrc32(bytes);
  longBytesSummed += bytes.length;
  const sum = longBytesSummed > WORTH_LOADING_BYTES ? load().crc32 : undefined;
  return (sum ?? zlibCrc32)(bytes);
}

/** The native binary is an optional package. Without it, the slower implementations are used. */
function load(): Package {
  try {
    loaded ??= requireOf(import.meta.url)("@node-rs/crc32") as Package;
  } catch {
    loaded = {};
  }
  return loaded;
}
