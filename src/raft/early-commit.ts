// Lets a follower commit an entry without waiting for the leader's commit index (`earlyCommit`). Two of three
// voters are a quorum, so an entry of the current term is committed once the leader and one follower have it on
// disk. The leader announces how far its own disk is, and the follower does the counting.
//
// "Writes in one round trip" in DESIGN.md has the argument, and the fields in which this travels.

import { utf8 } from "#base";
import { MessageType, RaftMessage } from "#proto";
import { type Progress, ProgressState } from "./progress.js";
import type { Raft } from "./raft.js";
import { Role } from "./role.js";

/** The context of an append response whose sender wants announcements. */
export const WANTS_ANNOUNCEMENTS: Uint8Array = utf8("E");

/** Reads wait for what is announced, so nothing is announced while more than this is on its way. */
const UNCOMMITTED_BYTES_MAX = 1024 * 1024;
/** Distances that differ by no more than this are alike, as those between the zones of a region are. */
const DISTANCE_SLACK_MS = 5;

/** The highest index that a client may have seen on any member, as far as this member has made that possible. */
export function visibleIndex({ role, log, announced }: Raft): number {
  return role === Role.Leader ? Math.max(log.committed, announced) : log.committed;
}

/** Tells the followers that the leader's log is durable up to `index`, if they may count on that. */
export function announce(raft: Raft, index: number): void {
  if (!raft.config.earlyCommit || index <= raft.log.committed || !mayAnnounce(raft)) return;
  for (const member of raft.tracker.members) {
    if (member.isLearner || member.id === raft.id) continue;
    const m = new RaftMessage(MessageType.Heartbeat, member.id);
    m.index = index;
    raft.announced = index;
    raft.send(m);
  }
}

function mayAnnounce(raft: Raft): boolean {
  const { configuration, members } = raft.tracker;
  const { voters } = configuration;
  if (voters.isJoint || voters.incoming.size !== 3 || !voters.has(raft.id)) return false;
  if (raft.pendingConfIndex > raft.log.applied) return false;
  if (raft.uncommittedBytes > UNCOMMITTED_BYTES_MAX) return false;
  const followers = members.filter(({ id, isLearner }) => id !== raft.id && !isLearner);
  return (
    followers.every((one) => takesPart(one)) && areAlike(followers[0].distanceMs, followers[1].distanceMs)
  );
}

/** Beside one follower's slow disk, reads wait for the other follower. It may be up to twice as far away. */
function areAlike(aMs: number, bMs: number): boolean {
  return Math.abs(aMs - bMs) <= Math.max(DISTANCE_SLACK_MS, Math.min(aMs, bMs));
}

/**
 * With one follower down, reads would wait for the disk of the other one. One that cannot commit early would be a
 * round trip behind the other one's clients, and a Go member would reject their new tokens meanwhile.
 */
function takesPart({ state, wantsAnnouncements }: Progress): boolean {
  return wantsAnnouncements && state === ProgressState.Replicate;
}

/** Whether a follower knows the commit index without being told. If it lost the announcement, a heartbeat tells it. */
export function hasCommittedEarly({ announced, log }: Raft, member: Progress): boolean {
  return !member.isLearner && takesPart(member) && Math.min(announced, member.match) >= log.committed;
}

/** Handles an announcement on a follower. It gets no response. */
export function onAnnouncement(raft: Raft, index: number): void {
  raft.announced = Math.max(raft.announced, index);
  maybeCommitEarly(raft);
}

/** Commits on a follower what both it and the leader have on disk. */
export function maybeCommitEarly(raft: Raft): void {
  const { log } = raft;
  const index = Math.min(raft.announced, log.durableIndex);
  if (index <= log.committed || raft.role !== Role.Follower) return;
  // Only an entry of this term is certainly the leader's (§5.3), and may be committed by counting (§5.4.2).
  if (log.term(index) !== raft.term) return;
  raft.shortcuts.commits += index - log.committed;
  log.commitTo(index);
}

/**
 * Whether this follower can never have committed early beyond `commit`, not even before a restart. One that may
 * have lost entries from its disk cannot tell.
 */
export function isDurableOnlyUpTo({ abstains, log, required }: Raft, commit: number): boolean {
  return log.durableIndex <= commit && !abstains && log.durableIndex >= required.index;
}
