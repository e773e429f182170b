// The one way in which tests start members. `newMember` creates one, and its first argument says what runs:
//
//   "process"      etcd-ts, as a process
//   "embedded"     etcd-ts, in the process of the test
//   "reference"    the Go etcd
//   { command }    a released version, a modified build, or etcd-ts under a wrapper
//
// A member has free ports and a temporary data directory. It keeps both across restarts, and `destroy` removes
// the directory. `TestCluster` (cluster.ts) starts several and changes their membership.
// docs/development/testing.md lists the tests that do not use this harness, and why.

import { EmbeddedMember } from "./embedded-member.js";
import type { Place } from "./place.js";
import { type ProcessKind, ProcessMember } from "./process-member.js";

export type { Target } from "./target.js";
export type { EmbeddedMember, ProcessKind, ProcessMember };

type Details = [flags?: readonly string[], dataDir?: string, place?: Place];

/**
 * Creates a member that does not run yet.
 * @param flags are added at every start. They follow the flags of the place, and therefore override them
 * @param dataDir replaces the temporary data directory, and is not removed by `destroy`
 * @param place its identity in a cluster. Without it, the member forms a cluster of one
 */
export function newMember(kind: "embedded", ...details: Details): EmbeddedMember;
export function newMember(kind: ProcessKind, ...details: Details): ProcessMember;
export function newMember(kind: "embedded" | ProcessKind, ...[flags = [], dataDir, place]: Details) {
  if (kind === "embedded") return new EmbeddedMember(flags, dataDir, place);
  return new ProcessMember(kind, flags, dataDir, place);
}
