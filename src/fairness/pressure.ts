// Decides how full a member's memory is, and when garbage must be collected to find that out. server/memory-guard.ts
// takes the samples, and "Memory" in DESIGN.md explains the rules.
//
// Two limits can kill a member: that of the process, and that of V8's old generation. The fill is the part of a
// limit that is in use, and the higher of the two counts. A sample includes garbage, so it is only an upper bound.
// Work is therefore rejected by the live fill, which nothing but a collection can raise.

import { assert } from "#base";

const KIB = 1024;
const MIB = 1024 * KIB;

export interface Level {
  /** The fill from which the level applies. */
  readonly fill: number;
  /** What each client may add in connections, in watchers and in leases, from when memory became full. */
  readonly growthBytes: number;
}

/** The rest of a limit is needed for the program's code, the page cache, and what is allocated between two samples. */
export const LEVELS = {
  /** Garbage is collected, and large requests wait sooner. Nothing is rejected. */
  tight: { fill: 0.66, growthBytes: Number.POSITIVE_INFINITY },
  /** A client that keeps growing is stopped, except on its streams and connections that hold little. */
  full: { fill: 0.78, growthBytes: 2 * MIB },
  /** That exception ends, and the connections that hold the most input and output are closed. */
  critical: { fill: 0.84, growthBytes: 64 * KIB },
} as const satisfies Record<string, Level>;

const { tight, full, critical } = LEVELS;

/** The fill by which memory may grow between two samples, and has to grow before another collection is of use. */
export const STEP = 0.04;
/** How often live data is measured again while memory is full, and how many times a collection's pause lies between. */
const REMEASURE_MS = 1000;
const REMEASURE_PAUSES = 50;
/** The same while a claim waits for a collection. */
const CLAIM_PAUSES = 4;

assert(tight.fill + STEP < full.fill && full.fill + STEP < critical.fill, "the levels are a step apart");
assert(critical.fill + 2 * STEP < 1, "the last level is noticed before the limit is reached");
assert(
  tight.growthBytes > full.growthBytes && full.growthBytes > critical.growthBytes,
  "each level is stricter",
);

/** The fills of the memory limit and of the old generation. */
export interface Fills {
  readonly memory: number;
  readonly heap: number;
}

export interface Sample {
  readonly atMs: number;
  /** The limit of the process, which may be Infinity, and the part of it that the kernel cannot reclaim. */
  readonly limitBytes: number;
  readonly usedBytes: number;
  /** The fill of V8's old generation. */
  readonly heapFill: number;
  /** False if the operator would rather have the member killed. The level is then only reported. */
  readonly mayReject: boolean;
  /** The duration of the collection that has just ended. Undefined if there was none. */
  readonly pauseMs: number | undefined;
}

export interface Pressure {
  readonly atMs: number;
  /** Undefined while memory is free. */
  readonly level: keyof typeof LEVELS | undefined;
  /** Since when the level has been `full` or `critical`, or undefined if it is lower. */
  readonly fullSinceMs: number | undefined;
  /** What the member can allocate below the last level. Garbage counts as used. */
  readonly freeBytes: number;
  /** Whether the sample was taken right after a collection, and so includes no garbage. */
  readonly followsCollection: boolean;
  readonly mayReject: boolean;
  readonly sampled: Fills;
  /** The lowest fills since the last collection. */
  readonly live: Fills;
  readonly collection: { readonly atMs: number; readonly pauseMs: number };
}

export const NO_PRESSURE: Pressure = {
  atMs: 0,
  level: undefined,
  fullSinceMs: undefined,
  freeBytes: Number.POSITIVE_INFINITY,
  followsCollection: false,
  mayReject: true,
  sampled: { memory: 0, heap: 0 },
  live: { memory: 0, heap: 0 },
  collection: { atMs: Number.NEGATIVE_INFINITY, pauseMs: 0 },
};

export function decide(sample: Sample, previous: Pressure): Pressure {
  const { atMs, limitBytes, usedBytes, mayReject, pauseMs } = sample;
  const sampled = { memory: usedBytes / limitBytes, heap: sample.heapFill };
  const followsCollection = pauseMs !== undefined;
  const live = followsCollection ? sampled : lowest(sampled, previous.live);
  return {
    atMs,
    level: levelOf(fillOf(sampled), fillOf(live)),
    fullSinceMs: fillOf(live) >= full.fill ? (previous.fullSinceMs ?? atMs) : undefined,
    // A response that just fits must not get its own connection closed.
    freeBytes: (critical.fill - STEP / 2) * limitBytes - usedBytes,
    followsCollection,
    mayReject,
    sampled,
    live,
    collection: followsCollection ? { atMs, pauseMs } : previous.collection,
  };
}

/** Returns the level by which work is rejected, or undefined if none is. */
export function rejectionLevel({ level, mayReject }: Pressure): "full" | "critical" | undefined {
  return mayReject && level !== "tight" ? level : undefined;
}

/** Returns the level as a metric has it: 0 while memory is free, and then its position in LEVELS. */
export function levelNumber({ level }: Pressure): number {
  return level === undefined ? 0 : Object.keys(LEVELS).indexOf(level) + 1;
}

/** Returns the fills at which garbage has to be collected next. */
export function collectionFills({ live }: Pressure): Fills {
  return {
    // V8 does not know this limit, and would free buffers too late.
    memory: Math.max(tight.fill, live.memory + Math.max(STEP, (critical.fill - live.memory) / 2)),
    // V8 keeps its heap below that limit by itself. A collection is needed only before a client is rejected.
    heap: Math.max(full.fill, live.heap + STEP),
  };
}

/** @param hasClaim whether work waits for memory that garbage may be taking */
export function needsCollection(pressure: Pressure, nowMs: number, hasClaim: boolean): boolean {
  const { collection, fullSinceMs, sampled } = pressure;
  const due = collectionFills(pressure);
  if (sampled.memory >= due.memory || sampled.heap >= due.heap) return true;
  const restedMs = nowMs - collection.atMs;
  if (hasClaim && restedMs >= CLAIM_PAUSES * collection.pauseMs) return true;
  // What clients have released shows only after a collection.
  const remeasureMs = Math.max(REMEASURE_MS, REMEASURE_PAUSES * collection.pauseMs);
  return fullSinceMs !== undefined && restedMs >= remeasureMs;
}

export function fillOf({ memory, heap }: Fills): number {
  return Math.max(memory, heap);
}

function lowest(a: Fills, b: Fills): Fills {
  return { memory: Math.min(a.memory, b.memory), heap: Math.min(a.heap, b.heap) };
}

function levelOf(sampledFill: number, liveFill: number): Pressure["level"] {
  if (liveFill >= critical.fill) return "critical";
  if (liveFill >= full.fill) return "full";
  // Waiting harms no client, so it begins without a collection.
  return sampledFill >= tight.fill ? "tight" : undefined;
}
