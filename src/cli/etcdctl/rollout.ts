// Decides whether a cluster keeps its quorum when its StatefulSet changes. Kubernetes stops surplus pods at
// once. It then restarts the others from the last to the first, and waits only for those that it has restarted,
// so it stops a healthy member even while one with a lower number is down. The Helm chart applies the same rules
// to `helm upgrade` in templates/_check-running.tpl.

/** force-again is a rollback to a revision with force-new-cluster. */
export const ROLLOUT_KINDS = ["rolling", "on-delete", "force-new-cluster", "force-again", "restore"] as const;

/** What the StatefulSet is about to become. */
export interface Rollout {
  readonly pods: number;
  readonly kind: (typeof ROLLOUT_KINDS)[number];
  /** For force-new-cluster and force-again, the number of the only pod that keeps running. */
  readonly survivor?: number;
}

/** A running cluster. Its voters are the first pods, except for a survivor or while a member is being replaced. */
export interface Quorum {
  readonly voters: number;
  /** The numbers of the pods whose members are voters and serve linearizable reads. */
  readonly ready: readonly number[];
  /** The numbers of the pods that respond, but do not report their state. They may be ready. */
  readonly unidentified?: readonly number[];
}

/** Returns why the rollout must not begin, or undefined if it may. */
export function objectionTo(
  rollout: Rollout,
  { voters, ready, unidentified = [] }: Quorum,
): string | undefined {
  const { pods, kind, survivor } = rollout;
  const quorum = Math.floor(voters / 2) + 1;
  if (ready.length === 0 && mayEndQuorum(rollout, voters, unidentified))
    return (
      `the pods ${unidentified.join(", ")} are running, but do not serve their metrics to this Job, so they may have a quorum that ` +
      "this revision would end. Let the Job reach port 2381, or skip the check with --no-hooks or rolloutCheck=false"
    );
  if (ready.length === 0 && kind === "force-again")
    return (
      `this revision continues with the data of pod ${survivor}, which was chosen in an earlier outage and may lack ` +
      "writes now. Choose one without survivor, or follow docs/helm-recovery.md#lost-quorum"
    );
  if (kind === "restore")
    return voters === 0 && ready.length === 0
      ? undefined
      : "this revision restores a backup, and its pods would not start on the members' data. Choose one without backup.restore";
  // Without a quorum, the rollout may be the repair. But a shrinking cluster also has none during each restart.
  if (ready.length === 0)
    return pods >= quorum || kind === "force-new-cluster"
      ? undefined
      : `the cluster has ${voters} members, so with ${pods} pods it would lose quorum for good. Shrink it once ` +
          "all pods are ready (docs/helm.md#resize)";
  if (kind === "force-new-cluster" || kind === "force-again")
    return voters === 1 && ready[0] === survivor
      ? undefined
      : `this revision stops all pods but number ${survivor}, although the cluster has a quorum that includes pod ` +
          `${ready.find((pod) => pod !== survivor)}. Choose one without survivor`;
  const staying = ready.filter((pod) => pod < pods);
  if (staying.length < quorum)
    return (
      `with ${pods} pods, ${staying.length} of the ${voters} members would be ready, and the cluster would lose quorum ` +
      "for good. Repair the members that are down, or shrink it with retiringPods (docs/helm.md#resize)"
    );
  // A sole voter cannot be restarted without an outage. Two voters can wait for the pod whose member was removed.
  if (kind === "on-delete" || voters === 1) return undefined;
  const down = Array.from({ length: Math.min(pods, voters) }, (_, pod) => pod).filter(
    (pod) => !ready.includes(pod),
  );
  const restartedLater = down.filter((pod) => pod < Math.max(...staying));
  const restartedFirst = down.length - restartedLater.length;
  if (restartedLater.length === 0 || staying.length + restartedFirst > quorum) return undefined;
  return (
    `pod ${restartedLater[0]} is not ready, so restarting another member would lose quorum. Repair it ` +
    "first. If this change is the repair, follow docs/helm-recovery.md#while-a-member-is-down"
  );
}

/** Returns true if the unidentified pods are enough for a quorum, and the rollout would not leave one. */
function mayEndQuorum(
  { pods, kind, survivor }: Rollout,
  voters: number,
  unidentified: readonly number[],
): boolean {
  if (unidentified.every((pod) => pod === survivor)) return false;
  const quorum = Math.floor(Math.max(voters, unidentified.length) / 2) + 1;
  const isRestart = kind === "rolling" || kind === "on-delete";
  return unidentified.length >= quorum && (!isRestart || pods < quorum);
}
