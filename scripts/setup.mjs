#!/usr/bin/env node
// Installs the dependencies if they are missing or differ from the lock file. This lets `npm start` and
// `npm test` work in a fresh clone, and costs almost nothing once everything is installed.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";

const root = resolve(dirname(fileURLToPath(import.meta.url)), "..");
const manifest = read("package.json");
const { packages: locked } = read("package-lock.json");

function read(name) {
  return JSON.parse(readFileSync(join(root, name), "utf8"));
}

/**
 * Optional packages are ignored, because they are binaries for specific platforms and most are never
 * installed.
 */
function isInstalled() {
  let installed;
  try {
    installed = read("node_modules/.package-lock.json").packages;
  } catch {
    return false; // Nothing is installed, or it was not installed by npm.
  }
  return Object.entries(locked).every(
    ([path, { optional, version }]) => path === "" || optional || installed[path]?.version === version,
  );
}

/** `npm ci` rejects a lock file that disagrees with package.json, whereas `npm install` updates it. */
function lockIsInSync() {
  const kinds = ["dependencies", "devDependencies"];
  return kinds.every((kind) => isDeepStrictEqual(manifest[kind], locked[""][kind]));
}

if (!lockIsInSync() || !isInstalled()) {
  const command = lockIsInSync() ? "ci" : "install";
  // On Windows, npm is a batch file, which only a shell can run. It would inherit --silent, which hides errors.
  const done = spawnSync(`npm ${command} --no-audit --no-fund --loglevel=error`, {
    cwd: root,
    stdio: "inherit",
    shell: true,
  });
  if (done.status !== 0) {
    console.error(
      `setup: npm ${command} failed; see its output above. It needs a package registry, and Node ${manifest.engines.node}.`,
    );
    process.exit(done.status ?? 1);
  }
}
