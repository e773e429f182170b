// Tells an outdated copy of the setup directory from the current one, as a three-way merge does. The directory records
// in which revision each setting and file was last changed, and a run that finishes stamps the machines with that record.
// A copy may differ from the stamp only in what it has changed in revisions that the stamp does not know.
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

export const NO_HISTORY: History = { revisions: [], items: new Map() };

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
  const changed = changes.map(([item, checksum]) => [item, { checksum, revision }] as const);
  return { revisions: [...history.revisions, revision], items: new Map([...history.items, ...changed]) };
}

/** Returns the items in which two directories differ. */
export function differences(one: History, other: History): string[] {
  const all = new Set([...one.items.keys(), ...other.items.keys()]);
  return [...all].filter((item) => checksumIn(one, item) !== checksumIn(other, item));
}

/**
 * Returns the items of `applied` that a copy would undo although it has not changed them. Without a common revision,
 * only the copy's own members count, because a rebuilt directory lacks a lost machine.
 */
export function undoneBy(copy: History, origin: string, applied: History): string[] {
  const isRelated = copy.revisions[0] === applied.revisions[0];
  const members = new Set([...(isRelated ? applied : copy).items.keys()].map(memberOf));
  return differences(copy, applied).filter((item) => {
    if (applied.items.get(item)?.origin === origin) return false;
    const revision = copy.items.get(item)?.revision;
    return revision === undefined ? members.has(memberOf(item)) : applied.revisions.includes(revision);
  });
}

/** Returns the history for a new stamp, in which `origin` has made the changes since the last one. */
export function appliedBy(origin: string, history: History, last = NO_HISTORY): History {
  const items = [...history.items].map(([name, item]) => {
    const before = last.items.get(name);
    return [name, { ...item, origin: before?.checksum === item.checksum ? before.origin : origin }] as const;
  });
  return { revisions: history.revisions, items: new Map(items) };
}

export function formatHistory({ revisions, items }: History): string {
  const lines = [...items].map(
    ([item, { checksum, revision, origin }]) =>
      `item ${item} ${checksum} ${revision}${origin ? ` ${origin}` : ""}\n`,
  );
  return [...revisions.map((id) => `revision ${id}\n`), ...lines].join("");
}

/** Skips all other lines, such as the markers of a merge conflict. */
export function parseHistory(text: string): History {
  const items = [...text.matchAll(/^item (\S+) (\w+) (\w+)(?: (\S+))?\s*$/gm)];
  return {
    revisions: [...text.matchAll(/^revision (\w+)\s*$/gm)].map(([, id]) => id),
    items: new Map(
      items.map(([, item, checksum, revision, origin]) => [item, { checksum, revision, origin }]),
    ),
  };
}

function memberOf(item: string): string {
  return item.split("/")[0];
}

function checksumIn({ items }: History, item: string): string {
  return items.get(item)?.checksum ?? ABSENT;
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, DIGITS);
}
