// Selects the servers that a suite runs against, from `TARGETS=reference,process` (the default is both).
// `process` is etcd-ts. `reference` is the Go etcd in REFERENCE_ETCD_BIN, or else where
// scripts/reference-etcd puts it. If that is missing (needs.ts), the suites run against etcd-ts alone.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Place, ProcessMember, type TargetName } from "./member.js";
import { have } from "./needs.js";
import { ownBin, referenceBin } from "./programs.js";

/** Returns the requested targets that are available on this machine. */
export function selectedTargets(): TargetName[] {
  const names = (process.env.TARGETS ?? "reference,process").split(",").map((name) => name.trim());
  return names.filter((name): name is TargetName => {
    if (name !== "reference" && name !== "process") throw new Error(`TARGETS: no target ${name}`);
    return name !== "reference" || have("reference");
  });
}

export function newMember(
  name: TargetName,
  flags: readonly string[] = [],
  dataDir?: string,
  place?: Place,
): ProcessMember {
  if (name === "reference") {
    return new ProcessMember(name, [join(referenceBin(), "etcd")], flags, dataDir, place);
  }
  const launcher = join(ownBin(), "etcd");
  if (!existsSync(launcher)) throw new Error(`${launcher} is not there; build first: npm run build`);
  return new ProcessMember(name, [process.execPath, launcher], flags, dataDir, place);
}
