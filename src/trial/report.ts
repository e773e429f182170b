// The report of a trial, as it is written to JSON, and the rule that derives its verdict. It names keys,
// users and members, but has no field for a value or for a checksum of one. This file is pure.

/** What is compared with the member in rounds. Every write is also compared on its own (changes.ts). */
export const SUBJECTS = ["ranges", "leases", "users", "members", "alarms", "hash", "revision"] as const;
export type Subject = (typeof SUBJECTS)[number];

export type Verdict = "identical" | "incomplete" | "different";

export interface Difference {
  /** "applying" means that a member of etcd-ts would have stopped. */
  readonly subject: Subject | "writes" | "applying";
  readonly description: string;
  /** For "writes" and "applying" the entry that caused it, and otherwise the last one that concerns it. */
  readonly entry?: { readonly index: number; readonly kind: string };
  /** The key, quoted like a Go string. */
  readonly key?: string;
  readonly revision?: number;
  /** The last entry at which this subject was found equal, or that of the snapshot. */
  readonly afterIndex: number;
  /** The last entry that the copy had applied. */
  readonly foundAtIndex: number;
}

/** Carries a difference to the trial's loop, which it ends. */
export class DifferenceFound extends Error {
  constructor(readonly difference: Difference) {
    super(difference.description);
  }
}

/** Log entries that were not applied, or revisions that were applied but not compared one by one. */
export interface Gap {
  readonly of: "entries" | "revisions";
  readonly from: number;
  to: number;
  readonly reason: string;
}

export interface Comparisons {
  /** How many comparisons found no difference. */
  equal: number;
  /** How many could not be made. */
  failed: number;
  /** The entry at the last equal comparison, or 0. */
  lastIndex: number;
  /** Why the state at the end of the trial was not compared, or null if it was. */
  notCompared: string | null;
}

/** A use of the cluster that behaves differently in etcd-ts. */
export interface Finding {
  /** Whether it must be resolved before a migration. */
  readonly isObstacle: boolean;
  readonly description: string;
  /** How often it was seen in the log, and where first. */
  readonly entries?: { count: number; readonly firstIndex: number };
}

export interface Evidence {
  /** False while the trial runs, and so in the report of one that was killed. */
  readonly isFinished: boolean;
  /** Why the trial ended early, other than for a difference or a signal. */
  readonly failure: string | null;
  readonly difference: Difference | null;
  readonly revisionsEqual: number;
  readonly comparisons: Readonly<Record<Subject, Comparisons>>;
  readonly comparesHashes: boolean;
  readonly gaps: readonly Gap[];
}

export interface Report extends Evidence {
  readonly verdict: Verdict;
  /** Everything that keeps the verdict from being "identical", except a difference. */
  readonly notCompared: readonly string[];
  readonly etcdVersion: string;
  readonly startedAt: string;
  readonly seconds: number;
  readonly snapshots: number;
  readonly entries: {
    readonly total: number;
    readonly byKind: Readonly<Record<string, number>>;
    /** The entries that the member had applied and the copy had not. */
    readonly behind: number;
  };
  readonly findings: readonly Finding[];
  readonly resources: {
    readonly keysMax: number;
    /** Estimated from the size of the key index, which includes the history. */
    readonly memberMemoryBytes: number;
    readonly memberMemoryLimitBytesMin: number;
    /** Estimated from the size of the copy. */
    readonly memberDiskBytes: number;
    readonly databaseBytesMax: number;
    readonly etcdDatabaseBytesMax: number;
    readonly applySeconds: number;
    /** The time during which the member was followed, divided by `applySeconds`. Null without entries. */
    readonly timesRealTime: number | null;
    readonly longestHashSeconds: number;
  };
  readonly notMeasured: readonly string[];
  readonly nextStep: string;
}

export const NOT_MEASURED: readonly string[] = [
  "the clients' reads, watches and lease renewals, and the memory and CPU time that they need",
  "the responses to writes, and request latency",
  "Raft, replication, and the moment at which a lease expires",
  "password hashes, and lease TTLs that are too short to be told from a member's minimum",
];

/** Lists the reasons why a trial without a difference does not prove that the data is identical. */
export function notComparedIn(evidence: Evidence): string[] {
  const { isFinished, failure, gaps, revisionsEqual, comparisons, comparesHashes } = evidence;
  const reasons = gaps.map(({ of, from, to, reason }) => `${of} ${from} to ${to}: ${reason}`);
  if (evidence.difference !== null) return [...reasons, "everything after the difference"];
  if (!isFinished) return [...reasons, "the trial has not finished"];
  if (failure !== null) return [...reasons, `the trial ended early: ${failure}`];
  if (revisionsEqual === 0 && gaps.length === 0) reasons.push("no key was written during the trial");
  for (const subject of SUBJECTS) {
    const { notCompared } = comparisons[subject];
    if (notCompared !== null && (subject !== "hash" || comparesHashes))
      reasons.push(`${subject} at the end: ${notCompared}`);
  }
  return reasons;
}

export function verdictOf(evidence: Evidence): Verdict {
  if (evidence.difference !== null) return "different";
  return notComparedIn(evidence).length === 0 ? "identical" : "incomplete";
}

export function nextStepOf(verdict: Verdict, findings: readonly Finding[]): string {
  if (verdict === "different")
    return "Do not migrate. Check with `etcdctl endpoint hashkv --cluster` that the members agree with each other, and send this report to the maintainers of etcd-ts.";
  if (findings.some(({ isObstacle }) => isObstacle))
    return "Resolve the obstacles, and then run the trial again.";
  if (verdict === "incomplete") return "Run the trial again, or decide that what it compared is enough.";
  return "Run `etcdctl doctor --takeover` on each member's machine, save a snapshot, and replace one member (docs/migrating-from-etcd.md, or docs/kubernetes.md with kubeadm).";
}
