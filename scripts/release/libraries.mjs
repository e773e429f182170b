// Finds the shared libraries of Linux programs without running them, so the CPU may differ from this
// machine's.

import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { basename, join } from "node:path";

const TRIPLETS = { x64: "x86_64-linux-gnu", arm64: "aarch64-linux-gnu" };

const patchelf = (option, file) => execFileSync("patchelf", [option, file], { encoding: "utf8" }).trim();

/** Looks where Debian installs native libraries, and those of its `-cross` packages. */
export function findLibrary(name, arch) {
  const triplet = TRIPLETS[arch];
  const directories = [`/usr/lib/${triplet}`, `/lib/${triplet}`, `/usr/${triplet}/lib`];
  return directories.map((directory) => join(directory, name)).find((path) => existsSync(path));
}

/**
 * The dynamic loader of `program`, and every library that it or one of `others` needs.
 * @returns a map from the path where the loader looks for each file to its path on this machine
 */
export function librariesOf(program, others, arch) {
  const libraries = new Map();
  const add = (path) => {
    if (libraries.has(path)) return;
    const source = findLibrary(basename(path), arch);
    if (source === undefined) throw new Error(`${basename(path)} for ${arch} is not installed`);
    libraries.set(path, source);
    addNeeded(source);
  };
  const addNeeded = (file) => {
    for (const name of patchelf("--print-needed", file).split("\n").filter(Boolean))
      add(`/lib/${TRIPLETS[arch]}/${name}`);
  };
  add(patchelf("--print-interpreter", program));
  for (const file of [program, ...others]) addNeeded(file);
  return libraries;
}
