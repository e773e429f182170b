// The plan of a run: all parameters, drawn from the seed. Each seed has its own cluster, mix of operations
// and kinds of fault, so that rare combinations and quiet runs both occur. A plan is plain data, which the
// shrinker and command-line options may change.

import { type Random, SeededRandom } from "#base";

export const FAULT_KINDS = [
  "crash",
  "power loss",
  "crash at a step",
  "blackout",
  "stop",
  "pause",
  "isolate",
  "isolate leader",
  "split",
  "one way",
  "ring",
  "half open",
  "starve",
  "slow member",
  "lossy",
  "slow net",
  "cut snapshots",
  "slow disk",
  "hung disk",
  "failing disk",
  "full disk",
  "wall clock",
  "client net",
  "transfer",
  "membership",
  "joint change",
  "hasty change",
  "flapping leader",
  "stale append",
  "voter crash",
  "late packets",
  "late snapshot",
  "lost disk",
  "old disk",
  "one gray disk",
  "stranded leader",
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** Kinds that need more than one member. */
const NEEDS_PEERS: ReadonlySet<FaultKind> = new Set([
  "isolate",
  "isolate leader",
  "split",
  "one way",
  "ring",
  "half open",
  "starve",
  "slow member",
  "lossy",
  "slow net",
  "cut snapshots",
  "transfer",
  "joint change",
  "hasty change",
  "flapping leader",
  "stale append",
  "voter crash",
  "late packets",
  "late snapshot",
]);

/** Kinds that only a profile draws: they need a cluster in which little else fails at the same time. */
const ALONE: ReadonlySet<FaultKind> = new Set(["lost disk", "old disk", "one gray disk", "stranded leader"]);

export const INCIDENT_KINDS = [
  "stray volume",
  "old copy of the first member",
  "swapped volumes",
  "cloned volumes",
  "moved member",
  "shrink with an empty disk",
  "late volumes",
  "restore",
  "forced new cluster",
] as const;
export type IncidentKind = (typeof INCIDENT_KINDS)[number] | "lost quorum" | "restore of one member";

export interface RecoveryPlan {
  readonly incidents: readonly IncidentKind[];
  readonly hasAutoJoin: boolean;
  readonly backups: "none" | "full" | "continuous";
  readonly backupIntervalMs: number;
  readonly backupKeep: number;
  /** The members share one backup location, or each has its own. */
  readonly sharesLocation: boolean;
  /** The probability that a call to a backup location fails. */
  readonly locationFailures: number;
  /** What another cluster does beside this one. */
  readonly neighbor: "none" | "has a stale address" | "shares the location";
}

export interface Plan {
  readonly seed: number;
  /** Name of the profile in profiles.ts; empty for none. */
  readonly profile: string;
  readonly members: number;
  /** What happens to members with --auto-join (auto-join/platform.ts). Absent if they run without it. */
  readonly autoJoin?: "churn" | "old copies" | "disaster";
  /** Absent unless the run is a series of incidents and recoveries (recovery/). */
  readonly recovery?: RecoveryPlan;
  // The cluster.
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly preVote: boolean;
  /** Encoded bytes of entries in one append; 0: one entry. */
  readonly raftMessageBytes: number;
  readonly raftInflightMessages: number;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  readonly compactionBatchLimit: number;
  readonly compactionSleepIntervalMs: number;
  /** 0: no quota. */
  readonly quotaBytes: number;
  readonly backendBatchIntervalMs: number;
  readonly backendBatchLimit: number;
  readonly walSegmentBytes: number;
  /** Bytes that a member may hold in memory for a disk that is behind. */
  readonly diskBacklogBytes: number;
  readonly leaseCheckpoints: boolean;
  readonly leaseCheckpointIntervalMs: number;
  readonly watchQueueResponses: number;
  readonly watchFragmentBytes: number;
  readonly watchProgressIntervalMs: number;
  /** The compared results include the responses. */
  readonly comparesBodies: boolean;
  // The world.
  readonly diskWriteMs: number;
  readonly diskSyncMs: number;
  readonly netDelayMs: number;
  readonly netJitterMs: number;
  /** The most that the distance between two members adds to a message (distances.ts). */
  readonly distanceMsMax: number;
  /** Loss per message, always. Faults add to it. */
  readonly netLoss: number;
  readonly netDuplicate: number;
  readonly netReorders: boolean;
  readonly clientNetDelayMs: number;
  readonly clientLoss: number;
  readonly clockDrift: number;
  // What happens.
  readonly safetyMs: number;
  readonly operations: number;
  readonly clients: number;
  readonly watchClients: number;
  readonly keys: number;
  readonly valueBytes: number;
  /** Share of a client's pauses that are very short, so that calls come in bursts. */
  readonly burstiness: number;
  readonly weights: Readonly<Record<WorkKind, number>>;
  readonly compactionEveryMs: number;
  readonly faults: readonly FaultKind[];
  readonly faultEveryMs: number;
  /** One member stays down in the liveness phase. */
  readonly minorityStaysDown: boolean;
  /** In the liveness phase the leader restarts repeatedly, and one member receives no messages. */
  readonly turnsDeaf: boolean;
  /** Every ordinary call must get its response within this time (check/latency.ts). 0: no limit. */
  readonly latencyMaxMs: number;
  /** Numbers of faults, clients and watch clients that a shrunk run leaves out. */
  readonly skipFaults: readonly number[];
  readonly skipClients: readonly number[];
  readonly skipWatchClients: readonly number[];
  /** The operator neither compacts nor frees space. */
  readonly isOperatorIdle: boolean;
}

export const WORK_KINDS = [
  "put",
  "get",
  "range",
  "staleRead",
  "pastRead",
  "delete",
  "deleteRange",
  "compareAndSwap",
  "txn",
  "nestedTxn",
  "lease",
  "admin",
] as const;
export type WorkKind = (typeof WORK_KINDS)[number];

/** Draws the plan of a seed, without a profile. @param size 1 is the full length of a run; less is shorter */
export function drawPlan(seed: number, size = 1): Plan {
  const random = new SeededRandom(seed ^ 0x51ed270b);
  const members = pick(random, [1, 3, 3, 3, 3, 5]);
  const heartbeatIntervalMs = pick(random, [50, 100, 100, 100, 200]);
  const electionTimeoutMs = heartbeatIntervalMs * pick(random, [5, 10, 10]);
  const snapshotCount = pick(random, [20, 50, 100, 300, 1000]);
  return {
    seed,
    profile: "",
    members,
    heartbeatIntervalMs,
    electionTimeoutMs,
    preVote: random.below(8) !== 0,
    raftMessageBytes: pick(random, [0, 300, 1024 * 1024, 1024 * 1024]),
    raftInflightMessages: pick(random, [1, 4, 512, 512]),
    snapshotCount,
    snapshotCatchupEntries: pick(random, [1, 5, 20, 100]),
    compactionBatchLimit: pick(random, [1, 5, 20, 1000]),
    compactionSleepIntervalMs: pick(random, [1, 10, 20]),
    quotaBytes: random.below(8) === 0 ? 48 * 1024 + random.below(64 * 1024) : 0,
    backendBatchIntervalMs: pick(random, [20, 0, 100, 500]),
    backendBatchLimit: pick(random, [10, 1000, 10_000]),
    walSegmentBytes: pick(random, [8, 32, 128]) * 1024,
    diskBacklogBytes: pick(random, [64, 256, 128 * 1024]) * 1024,
    leaseCheckpoints: random.below(3) === 0,
    leaseCheckpointIntervalMs: pick(random, [1000, 3000, 300_000]),
    watchQueueResponses: pick(random, [8, 16, 64, 16_384]),
    watchFragmentBytes: pick(random, [200, 1000, 2 * 1024 * 1024]),
    watchProgressIntervalMs: pick(random, [200, 1000, 5000]),
    comparesBodies: random.below(2) === 0,
    diskWriteMs: pick(random, [0.01, 0.05, 0.5]),
    diskSyncMs: pick(random, [0.1, 0.5, 2, 10]),
    netDelayMs: pick(random, [0.1, 0.5, 2, 10]),
    netJitterMs: pick(random, [0.1, 1, 5, 20]),
    netLoss: pick(random, [0, 0, 0, 0.005, 0.02]),
    netDuplicate: pick(random, [0, 0, 0.01]),
    netReorders: random.below(3) === 0,
    clientNetDelayMs: pick(random, [0.1, 1, 5]),
    clientLoss: pick(random, [0, 0, 0.002, 0.01]),
    clockDrift: pick(random, [0, 0.0001, 0.005, 0.01]),
    safetyMs: Math.round(60_000 * size),
    operations: Math.round(pick(random, [1200, 1600, 2400, 4000]) * size),
    clients: 2 + random.below(7),
    watchClients: random.below(5),
    keys: pick(random, [3, 8, 20, 60]),
    valueBytes: pick(random, [0, 0, 10, 100, 1000]),
    burstiness: pick(random, [0.2, 0.6, 0.9]),
    weights: drawWeights(random),
    compactionEveryMs: pick(random, [0, 1000, 5000, 20_000]),
    faults: drawFaults(random, members),
    faultEveryMs: pick(random, [1000, 2500, 5000, 10_000]),
    minorityStaysDown: members > 1 && random.below(6) === 0,
    distanceMsMax: pick(random, [0, 0, 5, 30]),
    turnsDeaf: false,
    latencyMaxMs: 0,
    skipFaults: [],
    skipClients: [],
    skipWatchClients: [],
    isOperatorIdle: false,
  };
}

function drawWeights(random: Random): Record<WorkKind, number> {
  const usual: Record<WorkKind, number> = {
    put: 30,
    get: 20,
    range: 8,
    staleRead: 6,
    pastRead: 4,
    delete: 6,
    deleteRange: 2,
    compareAndSwap: 8,
    txn: 8,
    nestedTxn: 3,
    lease: 10,
    admin: 2,
  };
  // Some kinds get no weight in a run, others get more.
  for (const kind of WORK_KINDS) if (kind !== "put") usual[kind] *= pick(random, [0, 1, 1, 1, 4]);
  return usual;
}

/** Draws at least three kinds, so that they combine. */
function drawFaults(random: Random, members: number): FaultKind[] {
  const possible = FAULT_KINDS.filter((kind) => !ALONE.has(kind) && (members > 1 || !NEEDS_PEERS.has(kind)));
  const count = 3 + random.below(Math.max(1, possible.length - 3));
  const chosen: FaultKind[] = [];
  while (chosen.length < count) {
    const kind = pick(random, possible);
    if (!chosen.includes(kind)) chosen.push(kind);
  }
  return chosen;
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)];
}

/** Draws an exponentially distributed duration with this mean, limited to ten times the mean. */
export function around(random: Random, meanMs: number): number {
  return Math.min(10 * meanMs, -Math.log(1 - random.float()) * meanMs);
}
