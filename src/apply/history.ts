// Tells an outdated copy of the setup directory from the current one, by git's rule for a fast-forward. The directory
// records its revisions, and a run that finishes stamps the machines with that record. A copy applies if it equals the
// stamp, or descends from it.
//
// A revision's ID depends only on its content and its predecessor. Two copies that make the same changes therefore
// agree, and a change that was taken back is not mistaken for the state before it. Certificates are left out,
// because install.sh rejects outdated ones by itself.

import { createHash } from "node:crypto";
import { isReadAtStart, SETTINGS_FILE, type Wanted } from "./goal.js";
import type { History } from "./ports.js";

const DIGITS = 16;
/** The checksum of an item that has been removed. */
const ABSENT = "0";

/** Returns the history, with a further revision unless the last one has these members' settings and files. */
export function withRevision(history: History, members: readonly Wanted[]): History {
  const checksums = new Map([...history.items.keys()].map((item) => [item, ABSENT]));
  for (const { name, files, variables } of members) {
    const own = [...files].filter(([file]) => isReadAtStart(file) && file !== SETTINGS_FILE);
    for (const [key, text] of [...Object.entries(variables), ...own])
      checksums.set(encodeURI(`${name}/${key}`), digest(text));
  }
  const changes = [...checksums].filter(([item, checksum]) => checksum !== checksumIn(history, item)).sort();
  if (changes.length === 0) return history;
  const revision = digest(`${history.revisions.at(-1) ?? ""} ${changes.join(" ")}`);
  const items = new Map([...checksums].filter(([, checksum]) => checksum !== ABSENT));
  return { revisions: [...history.revisions, revision], items };
}

/** Returns the items in which two directories differ. */
export function differences(one: History, other: History): string[] {
  const all = new Set([...one.items.keys(), ...other.items.keys()]);
  return [...all].filter((item) => checksumIn(one, item) !== checksumIn(other, item));
}

/**
 * Returns true if a copy undoes nothing of the stamp that it does not know.
 * @param saved the copy's admin/history, without the edits since the last `etcdutl setup`
 */
export function isFastForward(stamp: History, copy: History, saved: History): boolean {
  const undone = differences(stamp, copy);
  if (undone.length === 0 || hasLastOf(copy, stamp)) return true;
  // A pipeline does not commit the revisions that it has made of edits. A copy that has those edits descends from them.
  return hasLastOf(stamp, saved) && !differences(saved, stamp).some((item) => undone.includes(item));
}

/** Returns true if a new stamp of this copy would add nothing. An equal ancestor must not take revisions back. */
export function isStamped(stamp: History, copy: History): boolean {
  return hasLastOf(stamp, copy) && differences(stamp, copy).length === 0;
}

function hasLastOf({ revisions }: History, other: History): boolean {
  return revisions.includes(other.revisions.at(-1) ?? "");
}

export function formatHistory({ revisions, items }: History): string {
  const lines = [...items].map(([item, checksum]) => `item ${item} ${checksum}\n`);
  return [...revisions.map((id) => `revision ${id}\n`), ...lines].join("");
}

/** Skips all other lines, such as the markers of a merge conflict, and the further columns that 0.10.0 has written. */
export function parseHistory(text: string): History {
  return {
    revisions: [...text.matchAll(/^revision (\w+)\s*$/gm)].map(([, id]) => id),
    items: new Map([...text.matchAll(/^item (\S+) (\w+)/gm)].map(([, item, checksum]) => [item, checksum])),
  };
}

function checksumIn({ items }: History, item: string): string {
  return items.get(item) ?? ABSENT;
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, DIGITS);
}
