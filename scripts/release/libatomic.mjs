// Ships GCC's libatomic with the Linux release, because Node's binaries need it and few systems have it. The
// archive contains it next to the programs, and the Debian package in /usr/lib/etcd-ts, so that a new machine needs
// no package lists. The programs are patched to look in both places first.

import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { findLibrary } from "./libraries.mjs";

const NAME = "libatomic.so.1";

export const LIBATOMIC_LICENSE = `

--- ${NAME} ---

Part of GCC, under the GNU General Public License 3 with the GCC Runtime Library Exception 3.1. Source: https://gcc.gnu.org
`;

/** Returns the path of a copy of the program that searches those directories for libraries first. */
export function lookBeside(program) {
  const copy = `${program}-beside`;
  fs.copyFileSync(program, copy);
  execFileSync("patchelf", ["--set-rpath", "$ORIGIN:$ORIGIN/../lib/etcd-ts", copy]);
  return copy;
}

export function copyLibatomic(arch, directory) {
  fs.mkdirSync(directory, { recursive: true });
  fs.copyFileSync(findLibrary(NAME, arch), join(directory, NAME));
}
