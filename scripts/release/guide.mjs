// Copies the manual into a release package, because findings and alerts link to its pages by relative path.

import { chmodSync, cpSync, lstatSync, readdirSync } from "node:fs";
import { join } from "node:path";

/** The manual, and what it links to. */
const PATHS = [
  "docs",
  "contrib",
  "examples",
  "ARCHITECTURE.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "README.md",
  "SECURITY.md",
];
/** Of these directories, it links only to the Markdown files. */
const SOURCES = ["src", "tools"];

export function copyGuide(root, directory) {
  const pages = SOURCES.flatMap((source) =>
    readdirSync(join(root, source), { recursive: true })
      .filter((name) => name.endsWith(".md"))
      .map((name) => join(source, name)),
  );
  copyFromCheckout(root, [...PATHS, ...pages], directory);
  for (const source of SOURCES) resetModes(join(directory, source));
}

/** Copies files and directories, with the modes that they have in git, whatever the checkout's umask was. */
export function copyFromCheckout(root, paths, directory) {
  for (const path of paths) {
    cpSync(join(root, path), join(directory, path), { recursive: true });
    resetModes(join(directory, path));
  }
}

function resetModes(path) {
  const stats = lstatSync(path);
  if (stats.isSymbolicLink()) return;
  chmodSync(path, stats.mode & 0o100 ? 0o755 : 0o644);
  if (stats.isDirectory()) for (const name of readdirSync(path)) resetModes(join(path, name));
}
