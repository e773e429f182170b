// The list of all bugs that can be planted in a copy of the compiled code, to test the simulation itself. A
// run without failures means something only if the simulation finds these.

import { AUTO_JOIN_BUGS } from "./auto-join.js";
import type { PlantedBug } from "./bug.js";
import { LEASE_BUGS } from "./lease.js";
import { MVCC_BUGS } from "./mvcc.js";
import { RAFT_BUGS } from "./raft.js";
import { RECOVERY_BUGS } from "./recovery.js";
import { SERVER_BUGS } from "./server.js";
import { STORAGE_BUGS } from "./storage.js";
import { WITNESS_BUGS } from "./witnesses.js";

export const PLANTED_BUGS: readonly PlantedBug[] = [
  ...RAFT_BUGS,
  ...WITNESS_BUGS,
  ...SERVER_BUGS,
  ...MVCC_BUGS,
  ...LEASE_BUGS,
  ...STORAGE_BUGS,
  ...AUTO_JOIN_BUGS,
  ...RECOVERY_BUGS,
];

/**
 * The bug that every batch of seeds must find: few seeds are enough, and more than one checker notices it.
 */
export const CANARY = "acknowledgeBeforeSync";

/** Throws for an unknown name. */
export function bugNamed(name: string): PlantedBug {
  const bug = PLANTED_BUGS.find((each) => each.name === name);
  if (bug !== undefined) return bug;
  throw new Error(`no such bug: ${name}; there are ${PLANTED_BUGS.map((each) => each.name).join(", ")}`);
}
