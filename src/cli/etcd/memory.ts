// Finds the memory limit of the `etcd` process, and the means to measure and free its memory.

import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { Logger } from "#base";
import type { EmbedOptions } from "#embed";
import { anonymousMemory, cgroupMemoryLimit, ScratchMemory, socketMemory, socketQueues } from "#storage";
import { findTrimmer, mapLargeBuffers } from "./allocator.js";
import { type Collect, findCollector } from "./node-internals.js";

const CHECK_MS = 1000;
/** Memory that was returned costs page faults when it is used again, so that is done only this close to the limit. */
const TRIMMED_FROM_SHARE = 0.7;

/**
 * Returns the memory limit of the process's cgroup or its ancestors, which may be set or changed at any time.
 * A lower `memory.high` counts too, and so does a soft limit of cgroup v1 if Node reports it, which Node 20
 * does only beside a hard one.
 */
export function findMemoryLimit(logger: Logger): EmbedOptions["memoryLimit"] {
  if (process.platform !== "linux") return undefined;
  let tools: { collect: Collect | undefined; trim: (() => void) | undefined } | undefined;
  let bytes = Number.POSITIVE_INFINITY;
  const readLimit = (): void => {
    bytes = ScratchMemory.limitBytes = effectiveLimit(cgroupMemoryLimit(), totalmem());
    if (tools !== undefined || !Number.isFinite(bytes)) return;
    mapLargeBuffers(logger);
    tools = { collect: findCollector(logger), trim: findTrimmer(logger) };
  };
  readLimit();
  setInterval(readLimit, CHECK_MS).unref();
  let collectedBytes = 0;
  return {
    get bytes() {
      return bytes;
    },
    used: () => {
      const heap = getHeapStatistics();
      return heap.total_physical_size + heap.external_memory + ScratchMemory.discardedBytes - collectedBytes;
    },
    heapFill: () => {
      const heap = getHeapStatistics();
      return heap.used_heap_size / heap.heap_size_limit;
    },
    anonymous: anonymousMemory,
    sockets: socketMemory(),
    socketQueues,
    collect: () => {
      collectedBytes = ScratchMemory.discardedBytes;
      tools?.collect?.();
      // V8 frees buffers in the background. The next collection waits for that, and a minor one is cheap.
      tools?.collect?.({ type: "minor" });
      if (anonymousMemory() > TRIMMED_FROM_SHARE * bytes) tools?.trim?.();
    },
  };
}

/** A limit above the machine's memory is none. LXC and gVisor show the limit itself as the machine's memory. */
export function effectiveLimit(limitBytes: number, totalBytes: number): number {
  return limitBytes <= totalBytes ? limitBytes : Number.POSITIVE_INFINITY;
}
