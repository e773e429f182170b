// The targets that the benchmark's figures must reach. Each has a text for the report, and a predicate that
// decides whether a figure meets it.

/**
 * A `relative` target compares with the other server, so there is no verdict without the other's figure.
 * @typedef {{text: string, relative?: boolean, met: (figure: import("./report.mjs").Figure) => boolean}}
 *   Target
 */

/** At least this many times as good as the other. @param {number} factor @returns {Target} */
export const atLeast = (factor) => ({
  text: `>= ${factor}x`,
  relative: true,
  met: ({ ratio }) => ratio >= factor,
});

/** No worse than the other. @type {Target} */
export const NO_WORSE = { text: "no worse", relative: true, met: ({ ratio }) => ratio >= 1 };

/** At most this fraction of the other's figure. @param {number} part @returns {Target} */
export const atMostPart = (part) => ({
  text: `<= ${part}x`,
  relative: true,
  met: ({ ours, other }) => ours <= other * part,
});

/** @param {number} limit @param {string} unit @returns {Target} */
export const atMost = (limit, unit) => ({
  text: `<= ${Number(limit.toFixed(2))} ${unit}`,
  met: ({ ours }) => ours <= limit,
});

/** @type {Target} */
export const NONE = { text: "none", met: ({ ours }) => ours === 0 };

/** Requests per second, by load and requests in flight. */
export const RATE_TARGETS = {
  "put 1": atLeast(1),
  "put 100": atLeast(2),
  "put 1000": atLeast(3),
  "range 100": atLeast(2),
  "range 1000": atLeast(2),
};

/** Requests per second of three members on one machine. */
export const CLUSTER_TARGETS = {
  "put 1": atLeast(1),
  "put 100": atLeast(1.5),
  "put 1000": atLeast(2),
  "range 100": atLeast(1.5),
  "range 1000": atLeast(1.5),
};

/** Lists of several megabytes, per second. */
export const LIST_TARGET = atLeast(1.2);

/** CPU time of the everyday workloads on one member: the other's, or bare Node's, against ours. */
export const CORES_TARGETS = {
  each: atLeast(2),
  median: { text: ">= 3.5", met: ({ ours }) => ours >= 3.5 },
  // At most 1.15 times the CPU time of the bare server.
  newConnection: atLeast(0.87),
};

/**
 * Rates of the everyday workloads, by the round trip between members in ms.
 * @type {Record<number, {mean?: Target, each?: Target, rows?: Record<string, Target>}>}
 */
export const EVERYDAY_TARGETS = {
  3: {
    30: {
      rows: {
        "get, 1 in flight": atLeast(1.5),
        "get, 16 in flight": atLeast(2.4),
        "get, 200 in flight": atLeast(2.4),
        "put, 1 in flight": atLeast(1.45),
        "put, 16 in flight": atLeast(1.45),
        "get and guarded update, 16 in flight": atLeast(1.7),
        "lock, 10 contenders": atLeast(1.25),
      },
    },
  },
  5: {
    2: {
      rows: {
        "get, 1 in flight": atLeast(1.3),
        "get, 16 in flight": atLeast(1.6),
        "lock, 10 contenders": atLeast(1.1),
        "lease: single renewals, 50 in flight": atLeast(1.5),
      },
    },
    30: { rows: { "get, 1 in flight": atLeast(1.6), "get, 16 in flight": atLeast(2.4) } },
  },
};

/** A restart of one member under load. */
export const RESTART_UNDER_LOAD_TARGETS = {
  stopMs: NO_WORSE,
  readyMs: atMostPart(2),
  cpuMs: atMostPart(2),
  slowestMs: NO_WORSE,
};

/** CPU time per request. */
export const CPU_TARGETS = {
  "put 1000": { text: "<= half", relative: true, met: ({ ratio }) => ratio >= 2 },
};

/** Resident memory with everything loaded, and the time of a restart. */
export const MEMORY_TARGET = atMostPart(0.7);
export const RESTART_TARGET = atMostPart(0.6);

/** Events delivered per second. */
export const DELIVERY_TARGET = atLeast(2);

/** Growth of resident memory while everything is read by RangeStream. */
export const SCAN_GROWTH_MIB_MAX = 100;

/**
 * The factor by which maintenance may raise the p99 latency of puts, and the longest stall that is allowed.
 */
export const BUSY_P99_FACTOR_MAX = 2;
export const STALL_MS_MAX = 50;

/**
 * What 100 watchers that do not read may add to resident memory, beyond what the same puts cost without them.
 */
export const STALLED_GROWTH_MIB_MAX = 256;
