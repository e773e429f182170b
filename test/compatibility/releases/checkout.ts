// Gets a release out of the git history. It uses today's node_modules, so nothing is downloaded.

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

export const ROOT = resolve(import.meta.dirname, "../../..");

/** Writes the files of a release into a new directory. */
export function checkOut(release: string, directory: string): void {
  if (git("rev-parse", "--is-shallow-repository").toString().trim() === "true")
    throw new Error("The releases come from the git history. Run `git fetch --unshallow` first.");
  mkdirSync(directory);
  execFileSync("tar", ["-x", "-C", directory], { input: git("archive", release) });
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
}

/**
 * Builds the programs in `directory/bin` as the release did, but without type checks and declarations.
 * @param name the version and commit that its members report
 */
export function buildRelease(release: string, directory: string, name?: string): void {
  checkOut(release, directory);
  if (name !== undefined) {
    const path = join(directory, "src/proto/version.ts");
    writeFileSync(path, readFileSync(path, "utf8").replace('= "source"', `= "${name}"`));
  }
  const run = (...args: string[]) => execFileSync(process.execPath, args, { cwd: directory });
  const quickly = ["--noCheck", "--declaration", "false", "--sourceMap", "false"];
  run("node_modules/typescript/bin/tsc", "-p", "tsconfig.build.json", ...quickly);
  // Since 0.10.0, the programs import their shell scripts as modules.
  if (existsSync(join(directory, "scripts/shell-scripts.mjs")))
    run(
      "--eval",
      'import("./scripts/shell-scripts.mjs").then((one) => one.writeShellModules("src", "dist"))',
    );
  run("scripts/bundle.mjs");
}

function git(...args: string[]): Buffer {
  return execFileSync("git", args, { cwd: ROOT, maxBuffer: 2 ** 28 });
}
