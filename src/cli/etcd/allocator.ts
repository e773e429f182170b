// Keeps glibc's heap from fragmenting under a memory limit. glibc maps large buffers one by one, and returns
// them to the system when they are freed. But after the first such free it raises that threshold, and takes
// them from its heap. The holes that they leave there count against the limit, and no collection returns them.

import { errorText, type Logger } from "#base";
import { loadKoffi } from "#storage";

const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;
/** glibc's initial threshold. Setting it keeps it from rising. */
const MAPPED_FROM_BYTES = 128 * 1024;
/** The free memory that a heap may keep at its end. The initial 128 KiB would be returned and taken all the time. */
const TRIMMED_FROM_BYTES = 2 * 1024 * 1024;

/** Fixes the threshold, unless the operator has. Without the optional package koffi, it logs how to do that. */
export function mapLargeBuffers(logger: Logger, env = process.env, load = loadKoffi): void {
  if (env["MALLOC_MMAP_THRESHOLD_"] || env["GLIBC_TUNABLES"]?.includes("mmap_threshold")) return;
  try {
    const mallopt = load().load(null).func("int mallopt(int parameter, int value)");
    if (!mallopt(M_MMAP_THRESHOLD, MAPPED_FROM_BYTES) || !mallopt(M_TRIM_THRESHOLD, TRIMMED_FROM_BYTES))
      throw new Error("the C library rejected the setting");
  } catch (error) {
    logger.info("cannot configure the allocator, so large values may fragment the memory under its limit", {
      error: errorText(error).split("\n")[0],
      remedy: `with glibc, set MALLOC_MMAP_THRESHOLD_=${MAPPED_FROM_BYTES}, or install the package koffi`,
    });
  }
}

/** Returns a function that gives the holes in glibc's heap back to the system, or undefined if there is none. */
export function findTrimmer(logger: Logger, load = loadKoffi): (() => void) | undefined {
  try {
    const trim = load().load(null).func("int malloc_trim(size_t pad)");
    return () => void trim(0);
  } catch (error) {
    logger.debug("cannot return the allocator's free memory to the system", { error: errorText(error) });
    return undefined;
  }
}
