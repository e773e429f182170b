// Creates reproducible tar archives, whose bytes depend only on their content: the names are sorted, the
// owner is root, and all files have the same date.

import { execFileSync } from "node:child_process";

/** Packs `names` from `directory` into `path`. The archive is compressed if `path` ends in .gz or .tgz. */
export function packFolder(directory, names, path, date) {
  const owner = [
    "--sort=name",
    "--owner=0",
    "--group=0",
    "--numeric-owner",
    `--mtime=@${date.getTime() / 1000}`,
  ];
  const compress = /\.t?gz$/.test(path) ? ["--use-compress-program", "gzip -n"] : [];
  execFileSync("tar", [...owner, ...compress, "-cf", path, "-C", directory, ...names]);
}
