// Switches a member to a new cluster configuration. As in etcd, a configuration change takes effect when its
// entry is applied; in the Raft paper it takes effect when the entry is appended. The switch changes the
// quorum, so on the leader it can advance the commit index and confirm pending reads without any new message.

import { panic } from "#base";
import { type ConfState, type MemberId, NO_MEMBER } from "#proto";
import { type AnyConfChange, changeConfiguration, toV2 } from "./confchange.js";
import type { Configuration } from "./configuration.js";
import type { Raft } from "./raft.js";
import { releaseReads, respondToConfirmedReads } from "./read-index.js";
import { broadcastAppend, maybeCommit, maybeSendAppend } from "./replication.js";
import { Role } from "./role.js";

/**
 * Applies a committed change. Panics if the change is impossible, because members could interpret it
 * differently.
 */
export function applyConfChange(raft: Raft, change: AnyConfChange): ConfState {
  // A later snapshot arrived while this entry was being applied. The snapshot's configuration is already in
  // effect and includes this change.
  if (raft.log.newSnapshot !== undefined) return raft.tracker.configuration.toConfState();
  const result = changeConfiguration(raft.tracker.configuration, toV2(change));
  if (!result.ok) {
    panic("impossible configuration change", {
      problem: result.problem,
      configuration: raft.tracker.configuration.describe(),
    });
  }
  return switchConfiguration(raft, result.configuration, result.removed);
}

/** Makes `configuration` the current one. For `removed`, see `Tracker.switchTo`. */
export function switchConfiguration(
  raft: Raft,
  configuration: Configuration,
  removed: readonly MemberId[],
): ConfState {
  const { tracker } = raft;
  tracker.switchTo(configuration, raft.log.lastIndex, removed);
  raft.isLearner = configuration.isLearner(raft.id);
  const state = configuration.toConfState();
  if (raft.role !== Role.Leader) return state;
  if (!configuration.voters.has(raft.id)) {
    // A leader that was removed or demoted (§6) keeps leading until the others elect a new one, unless it is
    // configured to step down.
    if (raft.config.stepDownOnRemoval) raft.becomeFollower(raft.term, NO_MEMBER);
    return state;
  }
  if (maybeCommit(raft)) {
    releaseReads(raft);
    broadcastAppend(raft);
  } else {
    // Probe new members now instead of waiting for the next heartbeat.
    for (const member of tracker.members) if (member.id !== raft.id) maybeSendAppend(raft, member, false);
  }
  if (!configuration.voters.has(raft.transferee)) raft.transferee = NO_MEMBER;
  respondToConfirmedReads(raft);
  return state;
}
