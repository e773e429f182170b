// Reads the files of this package that a member needs long after its start. The package may have been upgraded or
// removed by then, so bin/launch.js keeps a copy of each. The tools and embedded members have no such copies.

import { readFileSync } from "node:fs";
import { getEnvironmentData } from "node:worker_threads";

/** Returns the text that a file of dist/bundle had when the member started. */
export function readBundleFile(name: string): string {
  const kept = getEnvironmentData(`etcd-ts/${name}`) as SharedArrayBuffer | undefined;
  const file = new URL(`../../../dist/bundle/${name}`, import.meta.url);
  return (kept === undefined ? readFileSync(file) : Buffer.from(kept)).toString();
}

/** Returns the source of a script that does the job of bin/worker.js from those copies, if there are any. */
export function keptThreadLauncher(): string | undefined {
  return getEnvironmentData("etcd-ts/thread") as string | undefined;
}
