// Builds read-only copies of a member's Raft state for status calls, metrics and debug endpoints.

import { type MemberId, NO_MEMBER } from "#proto";
import type { Configuration } from "./configuration.js";
import { isInTouch } from "./contact.js";
import { describeMember } from "./messages.js";
import { PROGRESS_STATE_NAMES, type ProgressState } from "./progress.js";
import type { Raft } from "./raft.js";
import { ROLE_NAMES, Role } from "./role.js";

/** The part of the status that is cheap enough to build for every request. */
export interface BasicStatus {
  readonly id: MemberId;
  readonly term: number;
  readonly vote: MemberId;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly leader: MemberId;
  readonly role: Role;
  readonly isLearner: boolean;
  /** The target of the leadership transfer in progress, or NO_MEMBER. */
  readonly transferee: MemberId;
}

export interface MemberStatus {
  readonly id: MemberId;
  readonly match: number;
  /** Highest index that the member has reported as received, though perhaps not durable. */
  readonly received: number;
  readonly next: number;
  readonly state: ProgressState;
  readonly stateName: string;
  readonly isLearner: boolean;
  readonly recentActive: boolean;
  /** How many ticks ago the leader last heard from the member. */
  readonly silentTicks?: number;
  readonly paused: boolean;
  readonly pendingSnapshot: number;
  readonly inflight: number;
}

export interface Status extends BasicStatus {
  readonly configuration: Configuration;
  /** The replication progress of each member, sorted by ID. Empty unless this member is the leader. */
  readonly members: readonly MemberStatus[];
}

export function basicStatus(raft: Raft): BasicStatus {
  return {
    id: raft.id,
    term: raft.term,
    vote: raft.vote,
    commit: raft.log.committed,
    applied: raft.log.applied,
    lastIndex: raft.log.lastIndex,
    leader: raft.leader,
    role: raft.role,
    isLearner: raft.isLearner,
    transferee: raft.transferee,
  };
}

export function fullStatus(raft: Raft): Status {
  const members = raft.role !== Role.Leader ? [] : raft.tracker.members;
  return {
    ...basicStatus(raft),
    configuration: raft.tracker.configuration,
    members: members.map((member) => ({
      id: member.id,
      match: member.match,
      received: member.received,
      next: member.next,
      state: member.state,
      stateName: PROGRESS_STATE_NAMES[member.state],
      isLearner: member.isLearner,
      recentActive: member.recentActive,
      silentTicks: member.id === raft.id ? 0 : raft.ticksAsLeader - member.heardTick,
      paused: member.isPaused(),
      pendingSnapshot: member.pendingSnapshot,
      inflight: member.inflights.count,
    })),
  };
}

/** Formats the state as one line: the role, the term, the fields that are set, and the log. */
export function describeRaft(raft: Raft): string {
  let text = `${describeMember(raft.id)} ${ROLE_NAMES[raft.role]} term=${raft.term}`;
  if (raft.vote !== NO_MEMBER) text += ` vote=${describeMember(raft.vote)}`;
  if (raft.leader !== NO_MEMBER) text += ` leader=${describeMember(raft.leader)}`;
  if (raft.isLearner) text += " learner";
  if (raft.isCutOff) text += " cut off";
  else if (raft.leader !== NO_MEMBER && !isInTouch(raft)) text += " out of touch";
  if (raft.transferee !== NO_MEMBER) text += ` transferee=${describeMember(raft.transferee)}`;
  return `${text} ${raft.log.describe()}`;
}
