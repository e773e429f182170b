// Divides a memory limit, such as that of a container, between a member's caches and queues. Each result is
// an upper bound: the part that it applies to uses the lower of it and its own constant. With a few GiB,
// those constants are therefore in force again.
//
// No load fills all queues at once, so the shares add up to more than is available. server/memory-guard.ts
// watches the sum. When the limit of a running member changes, only the guard, request memory and the number
// of connections follow it. The other shares keep their size until a restart.
//
// The shares bound what piles up under load. They do not bound a single write, which is applied as a whole, nor
// keys or files on a tmpfs. fairness/ledger.ts bounds leases, watchers and connections.

import { IO_THREADS_BYTES } from "./io-threads.js";

const KIB = 1024;
const MIB = 1024 * KIB;

/** What a member needs outside the main thread's heap and buffers: Node's code, other threads, the kernel. */
export const RUNTIME_BYTES = 96 * MIB;
/** Below this limit, a member may be killed under load. Its queues are not made any smaller. */
export const MEMORY_LIMIT_MIN = 256 * MIB;

/** What serving a flood of writes takes at a low limit. Waiting requests cannot count on it. */
const WRITE_RESERVE_BYTES = 100 * MIB;
/** A flood of the largest requests takes up to this many times their size, in queues, copies and garbage. */
const REQUEST_COPIES = 48;

export interface MemoryPlan {
  /** The part of the limit that I/O threads take. A member with them needs that much more. */
  readonly threadBytes: number;
  /**
   * The lowest limit that leaves room for a flood of the largest requests. Below it, a few writers of such
   * requests can get every member killed.
   */
  readonly limitBytesMin: number;
  /** The requests that are served, and those that arrive or wait. */
  readonly requestBytes: number;
  readonly waitingRequestBytes: number;
  /** The number of pipelined HTTP/1.1 requests that wait on one client port. */
  readonly pipelinedRequests: number;
  /**
   * The connections that each client port accepts even if no memory is free. It does not allow for their
   * buffers. An idle connection to the JSON gateway takes about 75 KB.
   */
  readonly connections: number;
  /** The largest range response that is built in memory, instead of being sent while it is read. */
  readonly wholeResponseBytes: number;
  /**
   * The order of the keys that any number of sorted ranges may each hold while their clients read. It takes
   * 36 bytes per key. Larger sorted responses take turns (SORT_AWAITS_CLIENT_MS in server/limits.ts).
   */
  readonly smallSortBytes: number;
  /** The events that are queued for one watch stream. */
  readonly watchQueueBytes: number;
  /** The cache of recently read records. It is a power of two. The table of their places adds up to 3/4 of it. */
  readonly recordCacheBytes: number;
  /** The log entries since the last Raft snapshot. */
  readonly snapshotLogBytes: number;
  /**
   * The older entries that are kept for slow followers, and for followers that receive a snapshot. With
   * fewer, a follower needs a snapshot sooner, and one that is slower than the writes gets one after another.
   */
  readonly catchUpLogBytes: number;
  readonly laggingLogBytes: number;
  /** The entries that continuous backup keeps for its next segment. */
  readonly archiveCacheBytes: number;
  /** The entries in flight to one follower. */
  readonly inflightBytes: number;
  /** The writes that wait for a database commit before the leader delays further ones. */
  readonly commitBacklogBytes: number;
  /** The writes that wait for a slow disk. */
  readonly diskBacklogBytes: number;
}

/** @param requestBytesMax the size of the largest request, which must always fit */
export function planMemory(limitBytes: number, requestBytesMax: number, hasIoThreads = false): MemoryPlan {
  const threadBytes = hasIoThreads ? IO_THREADS_BYTES : 0;
  const available = Math.max(limitBytes - threadBytes, MEMORY_LIMIT_MIN) - RUNTIME_BYTES;
  const share = (divisor: number): number => Math.floor(available / divisor);
  return {
    threadBytes,
    limitBytesMin: RUNTIME_BYTES + threadBytes + REQUEST_COPIES * requestBytesMax,
    requestBytes: Math.max(share(12), 2 * requestBytesMax),
    waitingRequestBytes: Math.min(share(2), available - WRITE_RESERVE_BYTES),
    pipelinedRequests: share(16 * KIB),
    connections: share(128 * KIB),
    wholeResponseBytes: share(160),
    smallSortBytes: share(640),
    watchQueueBytes: share(160),
    recordCacheBytes: 2 ** Math.floor(Math.log2(share(32))),
    snapshotLogBytes: share(16),
    catchUpLogBytes: share(32),
    laggingLogBytes: share(8),
    archiveCacheBytes: share(32),
    inflightBytes: share(32),
    commitBacklogBytes: share(64),
    diskBacklogBytes: share(6),
  };
}

/**
 * Returns the lowest limit at which keys that take this much memory leave three quarters of the plan to load. It
 * omits what the revocation of a lease needs.
 */
export function memoryNeeded(indexBytes: number): number {
  return Math.max(MEMORY_LIMIT_MIN, RUNTIME_BYTES + 4 * indexBytes);
}

/** Returns the resident memory of a member with a key index of this size under a light load (docs/benchmarks.md). */
export function residentMemory(indexBytes: number): number {
  return 130 * MIB + indexBytes;
}

/** Returns a part's own limit, or its share of a memory plan if there is one and that is lower. */
export function lowered(own: number, planned: number | undefined): number {
  return planned === undefined ? own : Math.min(own, planned);
}
