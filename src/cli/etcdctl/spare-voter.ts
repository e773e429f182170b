// Decides how long a pod that Kubernetes is deleting keeps its member running. When five members become three,
// Kubernetes deletes two pods and restarts the other three, which have a quorum only while a fourth still votes.
// contrib/helm/DESIGN.md has the reasons.

/** Longer than the pause between two restarts of a rollout, which includes the chart's minReadySeconds. */
const QUIET_MS = 20_000;
/** Leaves the member 30 seconds of the chart's terminationGracePeriodSeconds. */
const LIMIT_MS = 270_000;

/** One round of probes. */
export interface Round {
  /** The time since the deletion began. */
  readonly elapsedMs: number;
  /** The numbers of the pods whose members serve linearizable reads. */
  readonly ready: readonly number[];
  /** When the process of pod 0 started, if it has responded. */
  readonly firstPodStart: number | undefined;
}

export class SpareVoter {
  /** The first pod that a shrink to a bare quorum deletes. Its number equals the size of that quorum. */
  readonly pod: number;
  private neededAtMs = 0;
  private firstPodStart: number | undefined;

  constructor(members: number) {
    this.pod = Math.floor(members / 2) + 1;
  }

  mayStop({ elapsedMs, ready, firstPodStart }: Round): boolean {
    this.firstPodStart ??= firstPodStart;
    const isNeeded = ready.includes(this.pod) && ready.length <= this.pod;
    if (isNeeded) this.neededAtMs = elapsedMs;
    // Kubernetes restarts pod 0 last.
    const isRolledOut = !isNeeded && ready.includes(0) && firstPodStart !== this.firstPodStart;
    return isRolledOut || elapsedMs - this.neededAtMs >= QUIET_MS || elapsedMs >= LIMIT_MS;
  }
}
