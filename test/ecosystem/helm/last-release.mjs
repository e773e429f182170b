// Builds the image of the last release from the git history, with its own scripts and libraries. It is kept in .cache.

import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { LAST_RELEASE } from "../../../scripts/last-release.mjs";
import { root } from "../kubernetes/launch.mjs";

/** @returns {{ commit: string, version: string, archive: string }} */
export function buildLastRelease() {
  const { commit, version } = LAST_RELEASE;
  const archive = join(root, `.cache/images/${commit}.oci.tar`);
  if (!fs.existsSync(archive)) {
    // A release takes its version and its date from git, so it needs a clone.
    const clone = `${archive}.clone`;
    fs.rmSync(clone, { recursive: true, force: true });
    fs.mkdirSync(clone, { recursive: true });
    const run = (program, ...args) =>
      execFileSync(program, args, { cwd: clone, stdio: ["ignore", "ignore", 2] });
    run("git", "clone", "--quiet", "--no-checkout", root, ".");
    run("git", "checkout", "--quiet", commit);
    run("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund");
    run(process.execPath, "scripts/release.mjs", `linux-${process.arch}`);
    fs.renameSync(join(clone, `release/etcd-${version}-linux.oci.tar`), archive);
    fs.rmSync(clone, { recursive: true });
  }
  return { commit, version, archive };
}
