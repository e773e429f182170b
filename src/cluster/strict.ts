// The checks of --strict-reconfig-check. Before a membership change is proposed, the member that received the
// request verifies that the cluster will still have a quorum afterwards. A member counts as "started" if it
// has ever published its name, and as "connected" if this member has been connected to it for
// HEALTH_INTERVAL_MS and its disk takes writes. The checks are pure functions of that information.

import {
  ErrLearnerNotReady,
  ErrMemberNotEnoughStarted,
  ErrUnhealthy,
  type MemberId,
  type RpcError,
} from "#proto";
import { isStarted, type Member } from "./member.js";

/** How long a connection must have been up for the member to count as connected. */
export const HEALTH_INTERVAL_MS = 5000;

/** A learner may be promoted once its log has reached this fraction of the leader's. */
const READY_SHARE = 0.9;

/** This member's view of its connections to the others. */
export interface Connectivity {
  readonly selfId: MemberId;
  readonly nowMs: number;
  /** Returns the time since which a member has been connected, or undefined if it is disconnected. */
  activeSince(id: MemberId): number | undefined;
  /** Whether a member runs and gets messages, if only through its own connections. Undefined without a leader. */
  readonly reaches?: ((id: MemberId) => boolean) | undefined;
  /** The members, perhaps including this one, that could not show that their disk takes writes. */
  readonly stalled?: ReadonlySet<MemberId>;
}

export function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function votersOf(members: readonly Member[]): Member[] {
  return members.filter((member) => !member.isLearner);
}

function startedCount(members: readonly Member[]): number {
  return members.filter(isStarted).length;
}

function connectedCount(members: readonly Member[], view: Connectivity, forMs = HEALTH_INTERVAL_MS): number {
  const since = view.nowMs - forMs;
  return members.filter(({ id }) => {
    if (view.stalled?.has(id)) return false;
    const active = view.activeSince(id);
    return id === view.selfId || (active !== undefined && active <= since);
  }).length;
}

/** Whether some member's disk has stalled, and too few of these voters are left for a quorum. */
function lacksDisks(voters: readonly Member[], view: Connectivity): boolean {
  return (view.stalled?.size ?? 0) > 0 && connectedCount(voters, view) < quorumOf(voters.length);
}

/** Returns an error if adding a member now would endanger the quorum. */
export function addError(
  members: readonly Member[],
  isLearner: boolean,
  view: Connectivity,
): RpcError | undefined {
  const voters = votersOf(members);
  // A single-member cluster may always grow, because that is how a cluster is rebuilt from one member.
  if (voters.length <= 1) return undefined;
  const after = quorumOf(voters.length + 1);
  if (!isLearner && startedCount(voters) < after) return ErrMemberNotEnoughStarted;
  return connectedCount(voters, view) < after ? ErrUnhealthy : undefined;
}

/** Returns an error if removing the member now would endanger the quorum. */
export function removeError(
  members: readonly Member[],
  id: MemberId,
  view: Connectivity,
): RpcError | undefined {
  if (members.some((member) => member.id === id && member.isLearner)) return undefined;
  const voters = votersOf(members);
  const others = voters.filter((member) => member.id !== id);
  if (startedCount(others) < quorumOf(others.length)) return ErrMemberNotEnoughStarted;
  // Removing a member that is down is safe. But it may only seem down from here, so the others must be a quorum.
  if (id !== view.selfId && view.activeSince(id) === undefined) {
    const running = others.filter((other) => other.id === view.selfId || view.reaches?.(other.id) !== false);
    return running.length < quorumOf(others.length) || lacksDisks(others, view) ? ErrUnhealthy : undefined;
  }
  return connectedCount(voters, view) - 1 < quorumOf(voters.length - 1) ? ErrUnhealthy : undefined;
}

/** Returns an error if promoting a learner now would endanger the quorum. */
export function promoteError(
  members: readonly Member[],
  id: MemberId,
  view: Connectivity,
): RpcError | undefined {
  const voters = votersOf(members);
  const after = members.filter((member) => !member.isLearner || member.id === id);
  const quorum = quorumOf(voters.length + 1);
  if (view.stalled?.has(id) || lacksDisks(after, view)) return ErrLearnerNotReady;
  if (startedCount(voters) + 1 < quorum) return ErrMemberNotEnoughStarted;
  // A learner that is down keeps its match index. One that has only just connected may be promoted, as in etcd.
  return connectedCount(after, view, 0) < quorum ? ErrLearnerNotReady : undefined;
}

/**
 * Returns an error if a learner has not caught up enough to be promoted.
 * @param learnerMatch the learner's match index, or undefined if the leader is not tracking it
 */
export function readyError(learnerMatch: number | undefined, leaderMatch: number): RpcError | undefined {
  const ready = learnerMatch !== undefined && learnerMatch >= leaderMatch * READY_SHARE;
  return ready ? undefined : ErrLearnerNotReady;
}
