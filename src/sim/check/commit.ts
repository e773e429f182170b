// Checks that every log entry in a simulated cluster is safe at the moment when a leader commits it. It must
// be durable on a majority of the voters (of both halves, during a joint change), and no member that lacks it
// may still be able to win an election. Machines that are down count with their durable log.
//
// This code counts quorums from the logs of all machines, independently of the raft module. It therefore
// detects a wrong commit immediately, and not only if the entry is lost later. Examples are learners counted
// as voters, the wrong half of a joint configuration, and Figure 8 of the paper.
//
// Source: Raft paper §5.4 (leader completeness); thesis §4.3 (joint consensus).

import type { MemberId } from "#proto";
import { type Configuration, TERM_COMPACTED } from "#raft";

/** The durable part of a machine's log. `MemoryLogStorage` implements it. */
export interface DurableLog {
  lastIndex(): number;
  /** Negative if the entry is missing or compacted. */
  term(index: number): number;
}

export type LogOf = (id: MemberId) => DurableLog | undefined;

/** Returns why the entry is not safe under this configuration, or undefined. */
export function problemOfCommit(
  index: number,
  term: number,
  { voters }: Configuration,
  logOf: LogOf,
): string | undefined {
  for (const half of [voters.incoming, voters.outgoing]) {
    const holders = half.ids.filter((id) => holds(logOf(id), index, term));
    if (half.size > 0 && !isMajority(holders.length, half.size))
      return `it is on ${holders.length} of ${half.size} voters`;
  }
  const halves = [voters.incoming.ids, voters.outgoing.ids];
  for (const id of voters.ids()) {
    if (!holds(logOf(id), index, term) && couldBeElected(id, halves, logOf))
      return `${id.toString(16)} lacks it and could be elected`;
  }
  return undefined;
}

function isMajority(count: number, size: number): boolean {
  return 2 * count > size;
}

function holds(log: DurableLog | undefined, index: number, term: number): boolean {
  if (log === undefined || index > log.lastIndex()) return false;
  const found = log.term(index);
  return found === term || found === TERM_COMPACTED;
}

/** Returns true if a majority of each half would vote for the candidate, judging by their logs. */
function couldBeElected(id: MemberId, halves: readonly (readonly MemberId[])[], logOf: LogOf): boolean {
  const own = logOf(id);
  return halves.every((half) => {
    const granting = half.filter((other) => isUpToDate(own, logOf(other)));
    return half.length === 0 || isMajority(granting.length, half.length);
  });
}

/** Returns true if the log of `candidate` is at least as up to date as that of `voter`. */
function isUpToDate(candidate: DurableLog | undefined, voter: DurableLog | undefined): boolean {
  const [candidateTerm, voterTerm] = [lastTermOf(candidate), lastTermOf(voter)];
  if (candidateTerm !== voterTerm) return candidateTerm > voterTerm;
  return (candidate?.lastIndex() ?? 0) >= (voter?.lastIndex() ?? 0);
}

function lastTermOf(log: DurableLog | undefined): number {
  return log === undefined ? 0 : log.term(log.lastIndex());
}
