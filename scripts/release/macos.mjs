// Builds the programs for macOS: Node's binary with its original signature, the installed package next to it,
// and a shell script for each program.
//
// Unlike on Linux, they are not a single executable. Building one modifies Node's binary, which invalidates
// its signature, and macOS on Apple silicon kills programs without a valid one. On Intel, single executables
// crash at startup regardless of the signature (nodejs/node#62893, #65479). Only a Mac could verify that a
// signature of our own works, whereas Node's is known to, and has the entitlements that V8's JIT compiler and
// the native modules need.

import { chmodSync, constants, copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** The script also finds its directory when it is called through a symlink. */
const scriptOf = (program) => `#!/bin/sh
home=$(readlink -f "$0")
home=\${home%/*}/lib
exec "$home/node" "$home/node_modules/etcd-ts/bin/${program}" "$@"
`;

/** @param files paths relative to `directory`, in which the package is installed */
export function writeMacPrograms(directory, files, node, programs) {
  const copy = (from, to) => {
    mkdirSync(dirname(to), { recursive: true });
    copyFileSync(from, to, constants.COPYFILE_FICLONE);
  };
  for (const file of files) copy(join(directory, file), join(programs, "lib", file));
  copy(node, join(programs, "lib/node"));
  chmodSync(join(programs, "lib/node"), 0o755);
  for (const program of ["etcd", "etcdctl", "etcdutl"])
    writeFileSync(join(programs, program), scriptOf(program), { mode: 0o755 });
}
