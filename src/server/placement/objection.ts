// Decides from a voter's own report whether it can lead. The leader sees only that the voter's WAL has kept
// up so far, and neither its database nor its links to the other members.

import { hexId, quorumOf } from "#cluster";
import type { PeerStatus } from "#peer";
import type { MemberId } from "#proto";

/** A voter's response to a probe: "unsupported" from the Go etcd, and undefined if none came in time. */
export type Report = Partial<PeerStatus> | "unsupported" | undefined;

/**
 * Returns why the voter should not lead, or undefined if nothing is known against it.
 * @param connected the members that the present leader has a connection to
 */
export function objectionTo(report: Report, connected: readonly MemberId[]): string | undefined {
  if (report === undefined) return "it did not respond in time";
  if (report === "unsupported") return undefined;
  if (report.isDiskHung) return "its disk hangs";
  if (report.isDiskFull) return "its disk is full";
  if (report.hasLostFiles) return "it has lost files";
  if (report.isDatabaseStalled) return "the disk of its database is slow or hung";
  const missed = connected.map(hexId).filter((id) => report.disconnectedFrom?.includes(id));
  return missed.length === 0 ? undefined : `it has no connection to ${missed.join(", ")}`;
}

/** Whether a voter that has responded leaves open which members it is connected to. */
export function omitsLinks(report: Report): boolean {
  return report === "unsupported" || (report !== undefined && report.disconnectedFrom === undefined);
}

/** Adds the broken links to this voter that the others report from their end. */
export function withLinks(id: MemberId, report: Report, others: ReadonlyMap<MemberId, Report>): Report {
  const disconnectedFrom = [...others]
    .filter(([, other]) => typeof other === "object" && other.disconnectedFrom?.includes(hexId(id)))
    .map(([other]) => hexId(other));
  if (disconnectedFrom.length === 0) return report;
  return { ...(typeof report === "object" ? report : {}), disconnectedFrom };
}

/** Whether the voter has responded, and has not reported a hung disk. */
function hasWorkingDisk(report: Report): boolean {
  return report === "unsupported" || (report !== undefined && !report.isDiskHung);
}

/**
 * Whether the voter could be elected despite an objection. That is enough where the present leader cannot go on.
 * @param electors the voters that can vote for it, including itself
 */
export function isElectable(report: Report, electors: readonly MemberId[], quorum: number): boolean {
  if (typeof report !== "object" || report.isDiskHung) return false;
  return electors.filter((id) => !report.disconnectedFrom?.includes(hexId(id))).length >= quorum;
}

/**
 * Returns the first candidate that could be elected for all that is known, even if it has not responded. Requests
 * can fail while Raft's streams stay open, for example after a certificate has expired.
 * @param electors the voters whose WAL has the last entry
 */
export function lastResort(
  candidates: readonly MemberId[],
  reports: ReadonlyMap<MemberId, Report>,
  electors: readonly MemberId[],
  quorum: number,
): MemberId | undefined {
  const known = (id: MemberId): Report => {
    const report = reports.get(id);
    return withLinks(id, typeof report === "object" ? report : {}, reports);
  };
  const working = electors.filter((id) => hasWorkingDisk(known(id)));
  return candidates.find((id) => working.includes(id) && isElectable(known(id), working, quorum));
}

/** What a leader that commits nothing has found out about the voters. */
export interface Survey {
  /** The reports of the voters that the leader is connected to, and its own. */
  readonly reports: ReadonlyMap<MemberId, Report>;
  readonly leader: MemberId;
  readonly voters: readonly MemberId[];
}

/**
 * Returns the first candidate that reaches a quorum of working disks, or why leadership should stay. A voter
 * that the leader cannot reach is presumed to have a working disk.
 */
export function successorOfStuck(
  { reports, leader, voters }: Survey,
  candidates: readonly MemberId[],
): MemberId | string {
  const quorum = quorumOf(voters.length);
  const working = voters.filter((id) => hasWorkingDisk(reports.get(id)));
  if (working.includes(leader) && working.length >= quorum) return "a voter has to catch up";
  const electors = [...working, ...voters.filter((id) => !reports.has(id))];
  const to = candidates.find((id) => isElectable(reports.get(id), electors, quorum));
  return to ?? "no voter reaches a quorum of working disks";
}
