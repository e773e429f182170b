// Writes certificates and keys. A running member may read them at any moment, so each file is written under a
// temporary name and then renamed. A replaced file keeps its owner and mode, because members usually run as a
// separate user.

import {
  closeSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  openSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { ExitCode, ExitError } from "#base";
import { allOrNothing, NodeDisk } from "#storage";

export interface NewFile {
  readonly path: string;
  /** One byte per character. */
  readonly text: string;
  /** The file contains a private key, so only its owner and a group that the owner has chosen may read it. */
  readonly isSecret?: boolean;
  /** If `path` is a symbolic link, the link is replaced. By default the file that it points to is. */
  readonly replacesLink?: boolean;
}

/** Writes and fsyncs all of the files, and then renames them in the given order.
 *  @throws ExitError, before anything is written, if links would make one file overwrite another */
export function writeFiles(files: readonly NewFile[]): Promise<void> {
  const byTarget = new Map<string, NewFile>();
  for (const file of files) {
    const target = targetOf(file);
    const other = byTarget.get(target);
    if (other !== undefined && other.text !== file.text)
      throw new ExitError(
        ExitCode.Error,
        `${other.path} and ${file.path} are the same file, but need different contents: replace the link with a copy`,
      );
    byTarget.set(target, file);
  }
  const partOf = (target: string): string => `${target}.part`;
  const targets = [...byTarget.keys()];
  return allOrNothing(targets.map(partOf), async () => {
    for (const [target, file] of byTarget) write(partOf(target), target, file);
    for (const target of targets) renameSync(partOf(target), target);
    for (const directory of new Set(targets.map(dirname))) await new NodeDisk().syncDirectory(directory);
  });
}

function targetOf({ path, replacesLink = false }: NewFile): string {
  if (!replacesLink && existsSync(path)) return realpathSync(path);
  return join(realpathSync(dirname(path)), basename(path));
}

function write(part: string, target: string, { text, isSecret = false }: NewFile): void {
  rmSync(part, { force: true });
  const descriptor = openSync(part, "wx", isSecret ? 0o600 : 0o644);
  try {
    const old = statSync(target, { throwIfNoEntry: false });
    if (old !== undefined) {
      if (process.getuid?.() === 0) fchownSync(descriptor, old.uid, old.gid);
      fchmodSync(descriptor, old.mode & (isSecret ? 0o770 : 0o777));
    }
    writeFileSync(descriptor, text, "latin1");
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
