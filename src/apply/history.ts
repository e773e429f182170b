// Tells an outdated copy of the setup directory from the current one. The directory lists its revisions, and each
// machine has a stamp with the revision that was last applied. A directory that lacks that revision would undo it.
//
// A revision's ID depends only on its content and its predecessor. Two copies that make the same changes therefore
// agree, and a change that was taken back is not mistaken for the state before it. Certificates are left out,
// because install.sh rejects outdated ones by itself.

import { createHash } from "node:crypto";
import { isReadAtStart } from "./goal.js";
import type { Files, Revision } from "./ports.js";

const DIGITS = 24;

/** Returns the history, with a further revision unless the last one has these members' files. */
export function withRevision(
  history: readonly Revision[],
  members: readonly { readonly name: string; readonly files: Files }[],
): readonly Revision[] {
  const entries = members.flatMap(({ name, files }) =>
    [...files].flatMap(([file, text]) => (isReadAtStart(file) ? `${digest(text)} ${name}/${file}` : [])),
  );
  const content = digest(entries.sort().join("\n"));
  const last = history.at(-1);
  if (last?.content === content) return history;
  return [...history, { id: digest(`${last?.id ?? ""} ${content}`), content }];
}

/** Whether a directory with this history includes the changes up to `applied`, or has the same result. */
export function includes(history: readonly Revision[], applied: Revision): boolean {
  return history.at(-1)?.content === applied.content || history.some(({ id }) => id === applied.id);
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, DIGITS);
}
