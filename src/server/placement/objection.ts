// Decides from a voter's own report whether it can lead. The leader sees only that the voter's WAL has kept
// up so far, and neither its database nor its links to the other members.

import { hexId } from "#cluster";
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
  if (report.isDatabaseStalled) return "the disk of its database is slow or hung";
  const missed = connected.map(hexId).filter((id) => report.disconnectedFrom?.includes(id));
  return missed.length === 0 ? undefined : `it has no connection to ${missed.join(", ")}`;
}

/** Whether the voter has responded, and has not reported a hung disk. */
export function hasWorkingDisk(report: Report): boolean {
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
