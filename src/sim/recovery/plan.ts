// The plans of the runs in which a cluster with --auto-join and backups goes through incidents. Like those of
// ../auto-join, they have a range of seeds of their own.

import { SeededRandom } from "#base";
import { INCIDENT_KINDS, type IncidentKind, type Plan, pick } from "../plan.js";

export const FIRST_RECOVERY_SEED = 5_000_000_000;
export const FIRST_LOST_QUORUM_SEED = 6_000_000_000;
export const FIRST_REGROWTH_SEED = 6_500_000_000;

export function withRecovery(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed ^ 0x3c6ef372);
  const backups = pick(random, ["none", "full", "continuous", "continuous", "continuous"] as const);
  const possible = INCIDENT_KINDS.filter((kind) => kind !== "restore" || backups !== "none");
  // A restore has the most variants.
  const kinds: IncidentKind[] = backups === "none" ? possible : [...possible, "restore"];
  const incidents = Array.from({ length: pick(random, [1, 1, 2, 2]) }, () => pick(random, kinds));
  const sharesLocation = random.below(4) !== 0;
  const sharing = backups !== "none" && sharesLocation ? "shares the location" : "none";
  return {
    ...plan,
    profile: "recovery",
    members: pick(random, [1, 3, 3]),
    recovery: {
      incidents,
      hasAutoJoin: true,
      backups,
      backupIntervalMs: pick(random, [3000, 5000, 8000]),
      backupKeep: pick(random, [2, 3, 4]),
      sharesLocation,
      locationFailures: pick(random, [0, 0, 0.02]),
      neighbor: pick(random, ["none", "none", "none", "none", "has a stale address", sharing] as const),
    },
    // Heartbeats are most of the events of these runs.
    heartbeatIntervalMs: 200,
    electionTimeoutMs: 1000,
    preVote: true,
    snapshotCount: pick(random, [10, 30, 1000]),
    snapshotCatchupEntries: pick(random, [2, 5]),
    quotaBytes: 0,
    comparesBodies: false,
    clockDrift: Math.min(plan.clockDrift, 0.0001),
    clients: 0,
    watchClients: 0,
    faults: [],
  };
}

/** Only members without --auto-join bootstrap again while the survivor is down, so half of the runs lack it. */
export function withLostQuorum(plan: Plan): Plan {
  const base = withRecovery(plan);
  const changes = { incidents: ["lost quorum"], hasAutoJoin: plan.seed % 2 === 0, neighbor: "none" } as const;
  return { ...base, members: 3, recovery: { ...base.recovery!, ...changes } };
}

export function withRegrowth(plan: Plan): Plan {
  const base = withRecovery(plan);
  const changes = { incidents: ["restore of one member"], backups: "continuous", neighbor: "none" } as const;
  return { ...base, members: 3, recovery: { ...base.recovery!, ...changes } };
}
