// A grace period before `etcdctl doctor` and the web console report a transient fault. A member that is
// restarting, or an election in progress, looks like a fault for a few seconds. Such findings count only
// after they have persisted for the time that `--patience` sets.

import type { CauseName } from "./causes.js";
import type { Finding } from "./findings.js";

/** The default grace period, which is longer than a member takes to restart. */
export const GRACE_PERIOD_MS = 15_000;

const TRANSIENT: ReadonlySet<CauseName> = new Set<CauseName>([
  "EtcdSplitCluster",
  "EtcdStandbyBehind",
  "EtcdNoQuorum",
  "EtcdNoLeader",
  "EtcdMemberDown",
  "EtcdMemberUnreachable",
  "EtcdMemberCutOff",
  "EtcdMemberStalled",
  "EtcdWritesStuck",
  "EtcdDiskHung",
  "EtcdPeersMissing",
  "EtcdMemberLags",
  "EtcdProposalsPending",
  "EtcdGreedyClient",
  "EtcdDowngradeUnfinished",
]);

export interface Judged {
  /** Findings that count: they are not transient, or have outlasted the grace period. */
  readonly confirmed: Finding[];
  /** Findings that may still clear by themselves. */
  readonly pending: Finding[];
}

export class Patience {
  private firstSeen = new Map<string, number>();

  constructor(private readonly gracePeriodMs = GRACE_PERIOD_MS) {}

  /**
   * Call this with the result of every examination: a finding that is absent once starts a new grace period.
   */
  judge(findings: readonly Finding[], nowMs: number): Judged {
    const before = this.firstSeen;
    const keyOf = ({ alert, member }: Finding): string => `${alert} ${member}`;
    this.firstSeen = new Map(findings.map((one) => [keyOf(one), before.get(keyOf(one)) ?? nowMs]));
    const isConfirmed = (one: Finding): boolean =>
      !TRANSIENT.has(one.alert) ||
      nowMs - Math.min(this.firstSeen.get(keyOf(one))!, one.sinceMs ?? nowMs) >= this.gracePeriodMs;
    return { confirmed: findings.filter(isConfirmed), pending: findings.filter((one) => !isConfirmed(one)) };
  }
}
