// The constants by which a member is shared fairly between clients: how much work may be in flight or queued,
// how many calls a rate-limited client may have waiting, and how many clients and key prefixes are tracked.
// The cost of a request is measured in bytes: see `costOf`.

import { assert } from "#base";

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * The fixed cost of a request. A cluster spends about as much CPU time on an empty put as on this many more
 * bytes.
 */
export const REQUEST_COST = KIB;
/** A millisecond of CPU time costs as much as 200 small requests. */
export const COST_PER_CPU_MS = 200 * REQUEST_COST;
/**
 * The most that one piece of work is charged. Its client then waits until each busy one has been served as much.
 * Longer work may have met a pause of the process, and is followed by a rest.
 */
export const CHARGE_MAX = 20 * COST_PER_CPU_MS;
/** How much a connection is served in one go. Responses that leave together share a system call. */
export const QUANTUM = 32 * KIB;
/**
 * How far a client, and one of its connections, that asks for less than its share may fall behind the others.
 * It may use that as a burst, such as the 20 objects of 20 KB that an API server writes at once.
 */
export const CLIENT_CREDIT = 16 * QUANTUM;
export const CONNECTION_CREDIT = 2 * QUANTUM;
/** The part of a resource's reserve that the light connections of heavy clients may use. */
export const CONNECTION_RESERVE = 0.5;
/** How many idle clients each resource remembers at least. */
export const IDLE_CLIENTS_KEPT = 4096;
/** The reserve of a memory budget, as a part of its limit. */
export const POOL_RESERVE = 0.5;
/** The part of that reserve that provisional accounts may use. It is above CONNECTION_RESERVE. */
export const PROVISIONAL_RESERVE = 0.75;
/** The two classes of request memory (memory-budget.ts). A memory limit lowers both. */
export const SERVING_BYTES = 32 * MIB;
export const WAITING_BYTES = 2048 * MIB;
/** What one connection may reserve: its calls in flight, and as much again that arrives meanwhile. */
export const CONNECTION_SERVING_BYTES = 8 * MIB;
/** How long an unfinished message may keep its turn, and wait for it (upload-control.ts). Sweeps are a second apart. */
export const TURN_SWEEPS = 2;
export const UPLOAD_WAIT_SWEEPS = 20;

/**
 * The window on top of what the measured latency calls for. It keeps the pipeline busy between two batches.
 */
export const WINDOW_MIN = 80 * KIB;
export const WINDOW_MAX = 64 * MIB;
/**
 * The window holds this many times what is completed in one unloaded round trip. The fixed part of a round
 * trip (fsync and network) then takes at most a third of the time, and a light client waits for less than
 * the whole window.
 */
export const WINDOW_GAIN = 3;
/** While there is no light client, the window is this many times larger, and at least ALONE_WINDOW_MIN. */
export const ALONE_FACTOR = 8;
export const ALONE_WINDOW_MIN = 8 * MIB;
/** That minimum is lowered to what the pipeline completes in this time, or its requests could time out. */
export const ALONE_LATENCY_MS = 500;
/** Light clients may exceed the window by its own size, and at least by one burst through each of three members. */
export const WINDOW_RESERVE_MIN = 3 * CLIENT_CREDIT;
/** What enters a stalled pipeline per stall time, until nothing has succeeded for this many stall times. */
export const STALL_RELEASE = MIB;
export const LONG_STALL_FACTOR = 7;
/** A slow pipeline has stalled only after this many times its latency. Until then it may be draining. */
export const STALL_LATENCIES = 3;
/** Work of this length is followed by a rest of at most REST_MS_MAX, if a short call came at most that long ago. */
export const LONG_WORK_MS = 2;
export const REST_MS_MAX = 200;
/**
 * A rest is this many times as long as the work. What that has proposed or encoded is applied or sent meanwhile,
 * and must leave a part of the rest free.
 */
export const REST_FACTOR = 2;
/** A client or connection counts as light if it asks for, or holds, this many times less than the others. */
export const LIGHT_RATIO = 4;
export const LIGHT_CLIENT_EPOCH_MS = 1000;
/** How long a light client is remembered. */
export const LIGHT_CLIENT_MEMORY_MS = 10_000;
/** How often the unloaded latency is measured again while clients wait. */
export const PROBE_INTERVAL_MS = 5000;
/** The requests that may wait for the log or for a ReadIndex, and their size in largest windows. */
export const PIPELINE_BACKLOG_MAX = 256 * KIB;
export const PIPELINE_BACKLOG_WINDOWS = 4;

/**
 * Calls that may wait for one throttle, and the bytes of their requests. Both are below what one connection
 * may have in flight, so that the member keeps reading a throttled connection, and with it the lease renewals
 * on it.
 */
export const THROTTLE_BACKLOG = { length: 1000, bytes: 2 * MIB };
/** A throttled client may use up this much of its rate at once. */
export const THROTTLE_BURST_MS = 100;
/** Throttles that may be in force at once. */
export const THROTTLES_MAX = 256;

/** Clients in the usage table. Further ones share one entry. */
export const USAGE_CLIENTS_MAX = 16_384;
/**
 * Rows (a method and a key prefix) per client, and in the whole table. Beyond that, a client's calls share
 * one row.
 */
export const USAGE_ROWS_PER_CLIENT_MAX = 24;
export const USAGE_ROWS_MAX = 32_768;
/** Rates are averages over one to two of these periods. */
export const USAGE_PERIOD_MS = 2000;
/** Bytes of a key prefix in the usage table. */
export const PREFIX_BYTES_MAX = 64;

assert(2 * QUANTUM <= WINDOW_MIN && WINDOW_MIN < WINDOW_MAX, "a window holds several quanta");

/** The cost of a request with a message of this size. */
export function costOf(bytes: number): number {
  return REQUEST_COST + bytes;
}

/** The approximate memory of what a client holds. A connection takes more with TLS, and less without. */
export const HELD_BYTES = { connections: 20 * 1024, watchers: 640, leases: 512, streams: 3 * 1024 } as const;
/** What a light application has on one stream or connection. It has few leases, because they outlive a connection. */
export const LIGHT_COUNTS = { connections: 0, watchers: 100, leases: 16, streams: 100 } as const;
/**
 * The streams of each method that an application gets at every level. A lease expires if its renewal is rejected,
 * and a gRPC proxy opens a stream for each renewal in flight, of all its callers.
 */
export const STREAMS_GUARANTEED = { watch: 4, keepAlive: 4096 } as const;
/** The file descriptors for light clients, beyond those that etcd gives to connections, and at most a quarter of all. */
export const DESCRIPTORS_RESERVED = 64;
/** The connections that stay open beyond a client's limit, so that their calls can get an error. */
export const PENDING_MAX = { cap: 32, memory: 32, "file descriptors": DESCRIPTORS_RESERVED / 16 } as const;
/** After this long without input, a connection of a client at its cap may be half-open. */
export const SILENT_MS = 1000;
