#!/usr/bin/env node
// Builds the package if anything has changed since the last build: it compiles src into dist, and then runs
// bundle.mjs and library.mjs.
//
// usage: scripts/build.mjs [--precompile] [--prepare] [--publish] [--reference]
//
//   --precompile   also writes V8's code cache (precompile.mjs), so that the programs start fast
//   --prepare      for npm's script of that name: does nothing under `npm ci`, which only installs, and
//                  adds the reference when another project installs this package from git
//   --publish      builds from scratch, writes the cache and the reference, and omits source maps, whose sources
//                  are not published
//   --reference    also writes the API reference (api-reference/main.mjs), which fails if a doc comment is missing

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, realpathSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { writeShellModules } from "./shell-scripts.mjs";

const root = resolve(dirname(fileURLToPath(import.meta.url)), "..");
const dist = join(root, "dist");
const built = join(dist, ".built");
const precompiled = join(dist, ".precompiled");
const isPublished = process.argv.includes("--publish");
const isPrecompiled = isPublished || process.argv.includes("--precompile");
const isPrepare = process.argv.includes("--prepare");
/** npm runs `prepare`, but not `prepack`, for a project that installs from git. */
const isForOtherProject = isPrepare && realpathSync(process.env.npm_config_local_prefix ?? root) !== root;
const hasReference = isPublished || isForOtherProject || process.argv.includes("--reference");

/** Returns the latest modification time of the build's inputs. Directories count, to detect deleted files. */
function newestInput() {
  const inputs = [
    "package.json",
    "tsconfig.json",
    "tsconfig.build.json",
    // Only npm writes this file.
    "node_modules/.package-lock.json",
    "src",
  ];
  for (const name of readdirSync(join(root, "src"), { recursive: true })) inputs.push(join("src", name));
  for (const name of readdirSync(join(root, "scripts"))) inputs.push(join("scripts", name));
  for (const name of readdirSync(join(root, "scripts/console"))) inputs.push(join("scripts/console", name));
  return Math.max(...inputs.map((name) => timeOf(join(root, name))));
}

/**
 * Returns the version and commit that members report. Without git, as in a source archive, it is only the
 * version.
 */
function nameOfBuild() {
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const git = (...args) => spawnSync("git", args, { cwd: root, encoding: "utf8" });
  const commit = git("rev-parse", "--short=10", "HEAD");
  if (commit.status !== 0) return version;
  const isChanged = git("status", "--porcelain", "--", "src", "package.json").stdout !== "";
  return `${version}+${commit.stdout.trim()}${isChanged ? ".changed" : ""}`;
}

/** Replaces the placeholder for the build's name in the compiled code. */
function writeName(name) {
  const path = join(dist, "proto/version.js");
  const code = readFileSync(path, "utf8");
  const named = code.replace('BUILD = "source"', `BUILD = ${JSON.stringify(name)}`);
  if (named === code) throw new Error(`${path} has no placeholder for the name of the build`);
  writeFileSync(path, named);
}

function timeOf(stamp) {
  return statSync(stamp, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function run(script, ...args) {
  // TypeDoc sorts names by the locale, and a release must have the same bytes on every machine.
  const options = { cwd: root, stdio: "inherit", env: { ...process.env, LC_ALL: "C" } };
  if (spawnSync(process.execPath, [join(root, script), ...args], options).status !== 0) process.exit(1);
}

if (isPrepare && !isForOtherProject && process.env.npm_command === "ci") process.exit(0);
if (isPublished) rmSync(dist, { recursive: true, force: true });
const name = nameOfBuild();
if (timeOf(built) <= newestInput() || readFileSync(built, "utf8") !== name) {
  rmSync(built, { force: true });
  run(
    "node_modules/typescript/bin/tsc",
    "-p",
    "tsconfig.build.json",
    ...(isPublished ? ["--sourceMap", "false"] : []),
  );
  writeName(name);
  writeShellModules(join(root, "src"), dist);
  run("scripts/bundle.mjs");
  run("scripts/library.mjs");
  writeFileSync(built, name);
}
if (isPrecompiled && timeOf(precompiled) < timeOf(built)) {
  run("scripts/precompile.mjs");
  writeFileSync(precompiled, "");
}
if (hasReference && timeOf(join(root, "docs/api/README.md")) < timeOf(built))
  run("scripts/api-reference/main.mjs");
