// Computes checksums with the CPU's CRC instructions, through the package @node-rs/crc32. That is faster than
// our CRC-32C in JavaScript and than Node's CRC-32; see docs/development/mechanisms.md.

import { crc32 as zlibCrc32 } from "node:zlib";
import { type LongSum, requireOf, sumLongInputBy } from "#base";

/** Loading the package takes 6 ms, which pays off only after this many bytes. */
const WORTH_LOADING_BYTES = 40 << 20;
/** A CRC-32C of this length loads it at once, because writes of large values would wait for the slow code. */
const LONG_BYTES = 2048;

interface Package {
  readonly crc32c?: LongSum;
  readonly crc32?: (bytes: Uint8Array) => number;
}

let loaded: Package | undefined;
let bytesSummed = 0;

/** Enables the native CRC-32C in this thread. The package is loaded when that pays off. */
export function useNativeCrc32c(): void {
  sumLongInputBy((bytes, crc) => {
    if (bytes.length < LONG_BYTES && !isWorthLoading(bytes)) return undefined;
    const sum = load().crc32c;
    sumLongInputBy(sum);
    return sum?.(bytes, crc);
  });
}

export function crc32(bytes: Uint8Array): number {
  const sum = isWorthLoading(bytes) ? load().crc32 : undefined;
  return (sum ?? zlibCrc32)(bytes);
}

/** Counts the input. */
function isWorthLoading(bytes: Uint8Array): boolean {
  if (loaded !== undefined) return true;
  bytesSummed += bytes.length;
  return bytesSummed > WORTH_LOADING_BYTES;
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
