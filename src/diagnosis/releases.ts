// Tells which program and release each member runs. A member's version is that of the etcd API, which is the
// same for many releases of etcd-ts and for the Go etcd, so it does not show how far an upgrade has come.

import { labelOf, type MemberFacts } from "./facts.js";
import { memberLabel } from "./texts.js";

/** These field names are part of the output of `etcdctl doctor -w json`. */
export interface MemberRelease {
  /** The member's name or, if that is unknown, its endpoint or ID. */
  readonly member: string;
  /** As `releaseOf` returns it. */
  readonly release: string;
}

/** Returns "etcd-ts 0.9.0" or "etcd 3.7.4", for example, and "" if the member's metrics were not read. */
export function releaseOf(member: MemberFacts): string {
  // Without /metrics, only the version in the status is known, which both programs report alike.
  if (member.metricsFailure !== undefined) return "";
  const [build] = labelOf(member, "etcd_build_info", "build").split("+");
  if (build !== "") return `etcd-ts ${build}`;
  const version = labelOf(member, "etcd_server_version", "server_version");
  return version === "" ? "" : `etcd ${version}`;
}

export function releasesOf(members: readonly MemberFacts[]): MemberRelease[] {
  return members
    .map((one) => ({ member: memberLabel(one), release: releaseOf(one) }))
    .sort((a, b) => (a.member < b.member ? -1 : 1));
}

/** Lists each release with its members, as in "etcd-ts 0.9.0 on m1, m2; unknown on m3". */
export function releasesText(releases: readonly MemberRelease[]): string {
  const membersWith = (release: string): string =>
    releases.flatMap((one) => (one.release === release ? one.member : [])).join(", ");
  const distinct = [...new Set(releases.map(({ release }) => release))];
  return distinct.map((release) => `${release || "unknown"} on ${membersWith(release)}`).join("; ");
}
