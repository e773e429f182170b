// Profiles steer a simulated run toward a situation that random faults rarely produce, such as several
// leaders in a row that are partitioned at their first append. A profile is a choice of faults and timings
// that overrides those drawn from the run's random seed. Half of the seeds get one, and the others use the
// general mix, in which most of the same faults also occur.

import { type Random, SeededRandom } from "#base";
import { type Plan, pick } from "./plan.js";

type Profile = (random: Random, drawn: Plan) => Partial<Plan>;

/** Elections are short, so that a run has many. */
const RESTLESS = { heartbeatIntervalMs: 50, faultEveryMs: 1000 } as const;
/** Entries are sent one by one, and few at once, so that logs differ for longer. */
const NARROW = { raftMessageBytes: 0 } as const;

const READS_AND_WRITES: Plan["weights"] = {
  put: 30,
  get: 50,
  range: 8,
  staleRead: 0,
  pastRead: 2,
  delete: 4,
  deleteRange: 1,
  compareAndSwap: 8,
  txn: 4,
  nestedTxn: 2,
  lease: 2,
  admin: 1,
};

const PROFILES: Readonly<Record<string, Profile>> = {
  /**
   * Several leaders in a row are partitioned right after they have appended something (Figure 8 of the
   * paper).
   */
  flapping: (random, drawn) => ({
    ...RESTLESS,
    ...NARROW,
    members: pick(random, [3, 3, 5]),
    electionTimeoutMs: pick(random, [250, 500]),
    raftInflightMessages: pick(random, [1, 4]),
    faults: [
      "flapping leader",
      "flapping leader",
      "stale append",
      "isolate leader",
      "crash",
      ...drawn.faults.slice(0, 2),
    ],
  }),
  /** Voters crash right after they have voted, and restart before the election is over. */
  voting: (random, drawn) => ({
    ...RESTLESS,
    members: pick(random, [3, 3, 5]),
    electionTimeoutMs: pick(random, [250, 500]),
    preVote: random.below(4) === 0,
    netDelayMs: pick(random, [0.5, 2, 10]),
    faults: ["voter crash", "voter crash", "blackout", "split", ...drawn.faults.slice(0, 2)],
  }),
  /** The configuration changes all the time, also through joint ones, while members are partitioned. */
  reshaping: (random, drawn) => ({
    ...RESTLESS,
    members: pick(random, [3, 5, 5]),
    electionTimeoutMs: pick(random, [250, 500]),
    faults: [
      "membership",
      "joint change",
      "hasty change",
      "isolate leader",
      "split",
      ...drawn.faults.slice(0, 3),
    ],
  }),
  /** Messages and snapshots arrive when they are outdated. */
  late: (random, drawn) => ({
    members: pick(random, [3, 3, 5]),
    snapshotCount: pick(random, [20, 50]),
    snapshotCatchupEntries: pick(random, [1, 5]),
    faultEveryMs: pick(random, [1000, 2500]),
    netReorders: true,
    faults: [
      "late snapshot",
      "late snapshot",
      "late packets",
      "isolate leader",
      "transfer",
      ...drawn.faults.slice(0, 2),
    ],
  }),
  /**
   * Many reads and writes of few keys, while members learn late of writes and leaders learn late of their
   * successor.
   */
  stale: (random, drawn) => ({
    members: pick(random, [3, 3, 5]),
    heartbeatIntervalMs: 100,
    electionTimeoutMs: pick(random, [500, 1000]),
    faultEveryMs: pick(random, [1000, 2500]),
    clients: 8,
    operations: Math.max(drawn.operations, (4000 * drawn.safetyMs) / 60_000),
    keys: 3,
    burstiness: 0.6,
    weights: READS_AND_WRITES,
    faults: [
      "slow member",
      "slow member",
      "isolate leader",
      "pause",
      "slow disk",
      "hung disk",
      ...drawn.faults.slice(0, 2),
    ],
  }),
  /** A member loses its disk, or gets an old copy of it, while another one lags and all of them restart. */
  forgetful: (random) => ({
    members: 3,
    heartbeatIntervalMs: 50,
    electionTimeoutMs: pick(random, [500, 1000]),
    netLoss: 0,
    minorityStaysDown: false,
    faultEveryMs: 5000,
    faults: ["lost disk", "old disk", "old disk", "wall clock", "client net"],
  }),
  /**
   * Machines stop, lose power or find their disk full within commits, compactions and installations of the
   * database.
   */
  storage: (random, drawn) => ({
    members: pick(random, [3, 3, 5]),
    snapshotCount: pick(random, [20, 50]),
    snapshotCatchupEntries: pick(random, [1, 5]),
    backendBatchIntervalMs: pick(random, [20, 100]),
    diskSyncMs: pick(random, [2, 10]),
    compactionEveryMs: 1000,
    faultEveryMs: 1000,
    faults: [
      "crash at a step",
      "crash at a step",
      "power loss",
      "full disk",
      "hung disk",
      "isolate",
      ...drawn.faults.slice(0, 2),
    ],
  }),
  /** One disk at a time is slow or hangs, and nothing else is wrong. No client may notice. */
  gray: (random, drawn) => ({
    members: pick(random, [3, 3, 5]),
    // Far below the shortest stall, and below a heartbeat interval, so that waiting for either is noticed.
    latencyMaxMs: 150,
    heartbeatIntervalMs: 200,
    electionTimeoutMs: 1000,
    raftInflightMessages: 512,
    snapshotCatchupEntries: 100,
    diskBacklogBytes: 128 * 1024 * 1024,
    quotaBytes: 0,
    // Reads of database pages block the member, and come from the page cache.
    diskWriteMs: 0.01,
    diskSyncMs: pick(random, [0.1, 0.5, 2]),
    netDelayMs: pick(random, [0.1, 0.5, 2]),
    netJitterMs: pick(random, [0.1, 1]),
    distanceMsMax: Math.min(drawn.distanceMsMax, 4),
    netLoss: 0,
    netReorders: false,
    clientLoss: 0,
    minorityStaysDown: false,
    faultEveryMs: 1000,
    faults: ["one gray disk"],
  }),
  /**
   * In the liveness phase the leader stops, and one member receives no messages. The others must elect
   * another leader.
   */
  deaf: (random) => ({
    heartbeatIntervalMs: 50,
    electionTimeoutMs: pick(random, [250, 500]),
    members: pick(random, [3, 5]),
    preVote: true,
    minorityStaysDown: false,
    turnsDeaf: true,
  }),
  /** Followers read beside a deposed leader, while the voters change between three and five. One more is a learner. */
  stranded: (random, drawn) => ({
    members: 6,
    heartbeatIntervalMs: 100,
    electionTimeoutMs: pick(random, [500, 1000]),
    operations: Math.round(drawn.operations / 3),
    weights: READS_AND_WRITES,
    quotaBytes: 0,
    minorityStaysDown: false,
    faultEveryMs: 1000,
    faults: ["stranded leader"],
  }),
};

const NAMES = Object.keys(PROFILES);

/** Applies a profile to the plans of half of the seeds. */
export function withProfile(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed ^ 0x2c1b3c6d);
  if (random.below(2) === 0) return plan;
  const name = pick(random, NAMES);
  return { ...plan, profile: name, ...PROFILES[name](random, plan) };
}
