// Sums of long input by the processor's own instructions, through the package @node-rs/crc32. CRC-32C: 5 GB/s, where the tables of #base make 1.
// CRC-32: 7 GB/s, where Node's zlib makes half of that.

import { createRequire } from "node:module";
import { crc32 as zlibCrc32 } from "node:zlib";
import { type LongSum, sumLongInputBy } from "#base";

/** Below this the call into the package costs what it saves. */
const LONG_BYTES = 8 * 1024;
/** Loading the package takes 6 ms, which zlib needs for this much more. */
const WORTH_LOADING_BYTES = 40 << 20;

interface Package {
  readonly crc32c?: LongSum;
  readonly crc32?: (bytes: Uint8Array) => number;
}

let loaded: Package | undefined;
let longBytesSummed = 0;

/** For this thread. The package is loaded at the first long input. */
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

/** Its binary is an optional package. Without it the slower sums go on. */
function load(): Package {
  try {
    loaded ??= createRequire(import.meta.url)("@node-rs/crc32") as Package;
  } catch {
    loaded = {};
  }
  return loaded;
}
