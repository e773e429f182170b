// Selects the servers that a suite runs against, from `TARGETS=reference,process` (the default is both).
// `process` is etcd-ts. `reference` is the Go etcd in REFERENCE_ETCD_BIN, or else where
// scripts/reference-etcd puts it. If that is missing (needs.ts), the suites run against etcd-ts alone.

import type { TargetName } from "./etcd-process.js";
import { have } from "./needs.js";

/** Returns the requested targets that are available on this machine. */
export function selectedTargets(): TargetName[] {
  const names = (process.env.TARGETS ?? "reference,process").split(",").map((name) => name.trim());
  return names.filter((name): name is TargetName => {
    if (name !== "reference" && name !== "process") throw new Error(`TARGETS: no target ${name}`);
    return name !== "reference" || have("reference");
  });
}
