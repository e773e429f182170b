// Packs the two npm packages of this checkout, whose dist must be up to date, for suites that install them.

import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { packClient } from "../../../scripts/release/client-package.mjs";

export const ROOT = resolve(import.meta.dirname, "../../..");

export function npm(cwd, ...args) {
  const quiet = ["--prefer-offline", "--no-audit", "--no-fund"];
  return promisify(execFile)("npm", [...args, ...quiet], { cwd, maxBuffer: 2 ** 26 });
}

/** Writes the archives into a directory. Returns them as the `dependencies` of a package.json. */
export async function packBoth(directory) {
  const packed = await npm(ROOT, "pack", "--ignore-scripts", "--json", "--pack-destination", directory);
  const [{ filename }] = JSON.parse(packed.stdout);
  const client = await packClient(join(directory, "client"), directory, new Date());
  return { "etcd-ts": `file:${join(directory, filename)}`, "etcd-ts-client": `file:${client}` };
}
