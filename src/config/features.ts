// The feature gates that --feature-gates can switch, their defaults, and the rule that decides whether a gate
// is enabled.

/** The feature gates and their defaults in etcd 3.7. */
export const FEATURE_GATES: Readonly<Record<string, boolean>> = Object.freeze({
  AllAlpha: false,
  AllBeta: false,
  CompactHashCheck: false,
  FastLeaseKeepAlive: true,
  InitialCorruptCheck: false,
  LeaseCheckpoint: false,
  LeaseCheckpointPersist: false,
  PriorityRequest: false,
  SetMemberLocalAddr: false,
  StopGRPCServiceOnDefrag: false,
  TxnModeWriteWithSharedBuffer: true,
});

/**
 * Those, and the gates that etcd lacks. raft/DESIGN.md explains EarlyCommit and ReadWitnesses, and
 * fairness/DESIGN.md explains MemoryRejections. The default of IOThreads depends on the machine (io-threads.ts).
 */
export const ALL_GATES: Readonly<Record<string, boolean>> = Object.freeze({
  ...FEATURE_GATES,
  EarlyCommit: true,
  IOThreads: false,
  MemoryRejections: true,
  ReadWitnesses: true,
});

interface Gated {
  readonly featureGates: Readonly<Record<string, boolean>>;
}

/**
 * Gates that are enabled by default here but not in etcd. Comparing the members' data is cheap, and
 * corruption must not go unnoticed.
 */
const ON_HERE: ReadonlySet<string> = new Set(["CompactHashCheck", "InitialCorruptCheck"]);

/** Returns the effective value of each of etcd's gates. */
export function effectiveGates(config: Gated): Record<string, boolean> {
  const gates = Object.keys(FEATURE_GATES).map((gate) => [gate, featureEnabled(config, gate)] as const);
  return Object.fromEntries(gates);
}

/** Returns each of etcd's gates as the metric `etcd_server_feature_enabled` reports it. */
export function featureList(config: Gated): {
  /** The name of the feature gate. */
  name: string;
  /** The maturity of the gate, which is `ALPHA` or `BETA`. */
  stage: string;
  /** Whether the gate is on in this configuration. */
  enabled: boolean;
}[] {
  return Object.entries(FEATURE_GATES).map(([name, isBeta]) => ({
    name,
    stage: isBeta || name === "AllBeta" ? "BETA" : "ALPHA",
    enabled: featureEnabled(config, name),
  }));
}

/**
 * Whether a gate is enabled. An explicit setting wins over AllAlpha and AllBeta, which win over the default.
 */
export function featureEnabled(config: Gated, gate: string): boolean {
  const explicit = config.featureGates[gate];
  if (explicit !== undefined) return explicit;
  // AllAlpha and AllBeta stand for etcd's gates.
  if (!(gate in FEATURE_GATES)) return ALL_GATES[gate] === true;
  const isBeta = FEATURE_GATES[gate] === true;
  const byStage = config.featureGates[isBeta ? "AllBeta" : "AllAlpha"];
  return byStage ?? (ON_HERE.has(gate) || isBeta);
}
