// Checks that this machine has the tools and libraries that a release needs. The check runs first, so that a
// missing tool wastes no time and leaves the previous release in place.

import { spawnSync } from "node:child_process";
import { findLibrary } from "./libraries.mjs";

const DEBIAN_ARCH = { x64: "amd64", arm64: "arm64" };
const LIBRARIES = { "libatomic.so.1": "libatomic1", "libstdc++.so.6": "libstdc++6" };

/**
 * @returns a line for each program or library that is missing to release `systems`, with its Debian package
 */
export function missingFor(systems) {
  const archs = systems.filter((system) => system.startsWith("linux-")).map((system) => system.split("-")[1]);
  const programs = ["git", "gzip", "npm", "tar", ...(archs.length > 0 ? ["patchelf"] : [])];
  const missing = programs
    .filter((program) => spawnSync(program, ["--version"]).error !== undefined)
    .map((program) => `the program ${program} is missing: apt install ${program}`);
  for (const arch of archs) {
    const suffix = arch === process.arch ? "" : `-${DEBIAN_ARCH[arch]}-cross`;
    for (const [library, name] of Object.entries(LIBRARIES))
      if (findLibrary(library, arch) === undefined)
        missing.push(`${library} for ${arch} is missing: apt install ${name}${suffix}`);
  }
  return missing;
}
