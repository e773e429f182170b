// Node's binaries for Linux need GCC's libatomic, which few systems have. The archive has it beside the programs, and they look there first.

import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { findLibrary } from "./libraries.mjs";

const NAME = "libatomic.so.1";

export const LIBATOMIC_LICENSE = `

--- ${NAME} ---

Part of GCC, under the GNU General Public License 3 with the GCC Runtime Library Exception 3.1. Source: https://gcc.gnu.org
`;

/** @returns the path of a copy of the program that looks for its libraries beside itself first */
export function lookBeside(program) {
  const copy = `${program}-beside`;
  fs.copyFileSync(program, copy);
  execFileSync("patchelf", ["--set-rpath", "$ORIGIN", copy]);
  return copy;
}

export function copyLibatomic(arch, folder) {
  fs.copyFileSync(findLibrary(NAME, arch), join(folder, NAME));
}
