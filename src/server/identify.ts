// Finds out what runs at a member's peer URLs, for the procedures that must not continue beside a running
// cluster: --force-new-cluster and `etcdutl recover`.

import type { MembersResponse } from "#peer";
import { parseReport } from "./auto-join/report.js";
import type { Questions } from "./peers.js";

/** A member that is starting accepts the connection, and responds once it has loaded its data. */
export const IDENTIFY_TIMEOUT_MS = 3000;

export type Occupant =
  | ({ readonly state: "member" } & MembersResponse)
  /** A member with --auto-join that has no usable data, and waits for its cluster. */
  | { readonly state: "waiting" }
  /** Something runs there, but does not say what it is. It may be a member that rejects our certificate. */
  | { readonly state: "unidentified"; readonly reason: string }
  /** Nothing shows that anything runs there. */
  | { readonly state: "unreachable"; readonly reason: string };

export async function identify(
  ask: Pick<Questions, "autoJoinReport" | "members">,
  peerUrls: readonly string[],
): Promise<Occupant> {
  const list = await ask.members(peerUrls, IDENTIFY_TIMEOUT_MS);
  if (list.ok) return { state: "member", ...list.value };
  const response = await ask.autoJoinReport(peerUrls);
  if (response.state === "unreachable" && response.liveness !== "running")
    return { state: "unreachable", reason: response.reason };
  const report = response.state === "received" ? parseReport(response.json) : undefined;
  if (report !== undefined && report.state !== "running") return { state: "waiting" };
  if (response.state === "unreachable") return { state: "unidentified", reason: response.reason };
  // The first request may have been lost, or the member may have started only since.
  const repeated = await ask.members(peerUrls, IDENTIFY_TIMEOUT_MS);
  if (repeated.ok) return { state: "member", ...repeated.value };
  return { state: "unidentified", reason: "it responds, but not with a member list" };
}
