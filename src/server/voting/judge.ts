// Decides whether a member that has just started may vote. Its disk may have been lost or replaced with an
// old copy, which its own log cannot reveal, so it abstains from elections until its peers have reported
// their terms and log positions. DESIGN.md explains the rules and has a table of cases.
//
// The decision is a pure function of the member's own state, its peers' responses and the time since startup.
// tasks/voting-right.ts polls the peers and carries out the decision.

import { assert } from "#base";
import { hexId } from "#cluster";
import type { PeerStatus } from "#peer";
import type { MemberId } from "#proto";
import { BOOTSTRAP_TERM, isUpToDate, type LogPosition } from "#raft";

/**
 * How many election timeouts a member with a blank log waits for the responses that prove that it is really
 * new. The wait must be limited: otherwise a member that first starts after another one has failed would
 * leave the cluster without a quorum forever. For the same period after startup, a sole voter treats an
 * unknown member as evidence that its own data is outdated.
 */
export const PROOF_TIMEOUTS = 20;
export const NOTHING: LogPosition = { index: 0, term: 0 };

/** What a member knows about itself. */
export interface Evidence {
  readonly id: MemberId;
  /** The last entry in its log at startup. */
  readonly lastAtStart: LogPosition;
  /** The last entry that it knew to be committed at startup. */
  readonly committedAtStart: LogPosition;
  /** The last entry in its log now, which may be later if a leader has sent entries. */
  readonly last: LogPosition;
  /**
   * True if its log started from a snapshot that predates any leader, which only `snapshot restore` creates.
   */
  readonly wasRestored: boolean;
  /**
   * True if its data showed at startup that it had published its URLs, which means that a quorum had that
   * entry.
   */
  readonly hadPublished: boolean;
  /** True if it is the only voter according to its whole log. */
  readonly isOnlyVoter: boolean;
  /** The set of voters, or both sets in a joint configuration. */
  readonly voters: readonly (readonly MemberId[])[];
  /** All members, including this one. */
  readonly members: readonly MemberId[];
}

/** The part of the evidence that is fixed at startup. */
export type AtStart = Omit<Evidence, "id" | "last" | "voters" | "members">;

/**
 * What the operator should do. lost-data.ts turns each into commands. The last two apply to a member without
 * data.
 */
export type Remedy =
  | "replace it"
  | "restore all, or replace it"
  | "replace it, or force a new cluster"
  | "join as it was added"
  | "add it";

export interface Rejection {
  readonly do: "refuse";
  readonly reason: string;
  readonly remedy: Remedy;
}

export interface Vote {
  readonly do: "vote";
  /** The highest term that a peer has reached. This member may have voted in it. */
  readonly term: number;
  /** The member votes only for candidates whose log is at least this up to date. */
  readonly required: LogPosition;
  /** The weaker requirement that applies after a long time without a leader. */
  readonly requiredWithoutLeader: LogPosition;
  /**
   * This member's position in the order in which voters campaign early. Undefined unless all voters have just
   * started.
   */
  readonly rank: number | undefined;
}

export type Decision = { readonly do: "wait" } | Vote | Rejection;

export type Responses = ReadonlyMap<MemberId, PeerStatus>;

/**
 * Decides whether to wait, vote or refuse to start. `timeouts` is the time since startup in election
 * timeouts.
 */
export function judge(own: Evidence, responses: Responses, timeouts: number): Decision {
  assert(own.committedAtStart.index <= own.lastAtStart.index, "the log ends before its commit index");
  const rejection = rejectionOf(own, responses, timeouts);
  if (rejection !== undefined) return rejection;
  const witnesses = new Map([...responses].filter(([, response]) => !hasDiverged(own, response)));
  return isEnough(own, witnesses, timeouts) ? voteOf(own, witnesses) : { do: "wait" };
}

/**
 * Returns true if a peer has committed as much as this member had, but does not know that it has published.
 * It then has another log, such as an old copy that has led alone, and no candidate could ever match that.
 */
function hasDiverged(own: Evidence, { isPublished, commit, commitTerm }: PeerStatus): boolean {
  return own.hadPublished && !isPublished && isUpToDate({ index: commit, term: commitTerm }, own.lastAtStart);
}

/**
 * A member of another history describes another log, so it counts as silent. Only a member with a blank log,
 * which has nothing to lose, takes its word that it has served before.
 */
export function isRelevant({ isOtherHistory, isPublished }: PeerStatus, last: LogPosition): boolean {
  return isOtherHistory !== true || (isPublished && last.term <= BOOTSTRAP_TERM);
}

// Reasons to refuse to start.

function rejectionOf(own: Evidence, responses: Responses, timeouts: number): Rejection | undefined {
  for (const [id, response] of responses) {
    const isStranger = !own.members.includes(id);
    const reason =
      lostAcknowledged(own, response) ??
      (own.isOnlyVoter
        ? lostAsOnlyVoter(own, response, isStranger && timeouts >= PROOF_TIMEOUTS)
        : lostEverything(own, response));
    // An unknown member may also be left over from before this single-member cluster was restored.
    const mayBeRestore = own.wasRestored || (own.isOnlyVoter && isStranger);
    if (reason !== undefined)
      return { do: "refuse", reason, remedy: mayBeRestore ? "restore all, or replace it" : "replace it" };
  }
  if (!own.hadPublished) return undefined;
  const isLeftBehind =
    own.voters.some((half) => isMajority(half, responses, hasStartedOver)) ||
    own.voters.every((half) => isMajority(half, responses, (response) => hasForgotten(own, response)));
  if (!isLeftBehind) return undefined;
  const reason =
    "the other members have elected a leader without the data of this one: they were restored from a snapshot, or have lost their disks, or run from old copies of them";
  return { do: "refuse", reason, remedy: "replace it, or force a new cluster" };
}

const LOST_DISK = "its disk was lost, or an old copy of its data was put back";

function lostAcknowledged({ id, last }: Evidence, { acknowledged }: PeerStatus): string | undefined {
  if (acknowledged <= last.index) return undefined;
  return `member ${hexId(id)} has acknowledged the log up to entry ${acknowledged}, but its log ends at ${last.index}: ${LOST_DISK}`;
}

/**
 * A sole voter was the first to have every committed entry, so no peer can know of a later one.
 * @param isLeftover true for an unknown member that appears long after startup. It is probably a leftover
 *   process, and proves nothing.
 */
function lostAsOnlyVoter(
  { id, lastAtStart }: Evidence,
  { commit, commitTerm }: PeerStatus,
  isLeftover: boolean,
): string | undefined {
  if (isLeftover || isUpToDate(lastAtStart, { index: commit, term: commitTerm })) return undefined;
  return `another member knows that the log is committed up to entry ${commit}, but that of member ${hexId(id)} ended at ${lastAtStart.index}: ${LOST_DISK}`;
}

/**
 * A member publishes its URLs only after applying entries from a leader, so its log cannot be blank
 * afterwards.
 */
function lostEverything(
  { id, last, wasRestored }: Evidence,
  { isPublished }: PeerStatus,
): string | undefined {
  if (!isPublished || last.term > BOOTSTRAP_TERM) return undefined;
  return wasRestored
    ? `member ${hexId(id)} was restored from a snapshot, but the others know that it has served before`
    : `member ${hexId(id)} has already been bootstrapped, but its log is empty: its disk was lost, or --data-dir is not that of earlier starts`;
}

/**
 * Returns true if a peer has followed a leader but does not know that this member ever published. If that is
 * so for a majority, it has a different history under the same cluster ID.
 */
function hasStartedOver({ isUnstarted, commitTerm }: PeerStatus): boolean {
  return isUnstarted && commitTerm > BOOTSTRAP_TERM;
}

/**
 * Returns true if a voter lacks an entry that this member knows to be committed, and has gone on. One such
 * voter may only lag, but a majority had that entry. Voters that have not gone on elect this member instead.
 */
function hasForgotten(
  { committedAtStart: committed, lastAtStart, last }: Evidence,
  peer: PeerStatus,
): boolean {
  // A leader that has extended this member's log has all of its committed entries.
  if (peer.isVoter !== true || last.index !== lastAtStart.index) return false;
  const lacksIt = peer.last < committed.index || peer.lastTerm < committed.term;
  return lacksIt && (peer.hasLeader || peer.commit >= committed.index || peer.commitTerm > committed.term);
}

function isMajority(
  voters: readonly MemberId[],
  responses: Responses,
  holds: (response: PeerStatus) => boolean,
): boolean {
  return (
    [...responses].filter(([id, response]) => voters.includes(id) && holds(response)).length >
    voters.length / 2
  );
}

// Conditions for voting.

/** Returns true if enough peers have responded. */
function isEnough(own: Evidence, responses: Responses, timeouts: number): boolean {
  const { id: self, members, voters, isOnlyVoter, lastAtStart } = own;
  const isLate = timeouts >= 1;
  // A sole voter needs no other vote, but it waits for its learners, which could reveal that it has lost
  // data.
  if (isOnlyVoter) return isLate || members.every((id) => id === self || responses.has(id));
  // Other voters have replaced those that this member knows, either while it was down or its disk hung, or
  // before it received any entries. It does not know them at all, or only as learners.
  const isReplaced = [...responses].some(
    ([id, { isVoter }]) => !members.includes(id) || (isVoter === true && !voters.flat().includes(id)),
  );
  if (isReplaced && timeouts >= PROOF_TIMEOUTS) return true;
  const isBlank = lastAtStart.term <= BOOTSTRAP_TERM;
  // Its log has a membership change, so it does not know yet whom to ask. A leader may be about to call.
  if (!isBlank && !isLate && voters.flat().every((id) => id === self)) return false;
  const isClusterNew = [...responses.values()].every(({ commitTerm }) => commitTerm <= BOOTSTRAP_TERM);
  const needsProof = isBlank && !isClusterNew && timeouts < PROOF_TIMEOUTS;
  return voters.every((half) => {
    const others = half.filter((id) => id !== self);
    const count = others.filter((id) => responses.has(id)).length;
    if (count === others.length) return half.length > 0;
    const majority = Math.floor(half.length / 2) + 1;
    // When proof is needed, every majority that includes this member must also include a peer that has
    // responded, so that the responses cover all committed entries. Otherwise the responding peers only need
    // to form a majority together with this member.
    return isLate && count >= (needsProof ? half.length - majority + 1 : majority - 1);
  });
}

function voteOf(own: Evidence, responses: Responses): Vote {
  const known = [...responses.values()];
  return {
    do: "vote",
    term: Math.max(0, ...known.map(({ term }) => term)),
    required: latest(known.map(lastOf)),
    requiredWithoutLeader: latest(
      known.map(({ commit, commitTerm }) => ({ index: commit, term: commitTerm })),
    ),
    rank: own.voters.length === 1 ? rankIn(own.voters[0], own, responses) : undefined,
  };
}

/** The member with the most up-to-date log campaigns first. Ties go to the lowest ID. */
function rankIn(
  voters: readonly MemberId[],
  { id: self, last }: Evidence,
  responses: Responses,
): number | undefined {
  if (!voters.includes(self)) return undefined;
  let rank = 0;
  for (const id of voters) {
    if (id === self) continue;
    const response = responses.get(id);
    if (response === undefined || response.hasLeader) return undefined;
    const other = lastOf(response);
    if (!isUpToDate(last, other) || (isUpToDate(other, last) && id < self)) rank++;
  }
  return rank;
}

function lastOf({ last, lastTerm }: PeerStatus): LogPosition {
  return { index: last, term: lastTerm };
}

function latest(entries: readonly LogPosition[]): LogPosition {
  return entries.reduce((a, b) => (isUpToDate(a, b) ? a : b), NOTHING);
}
