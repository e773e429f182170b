// The web console's tree of keys, in which "/" separates directories. No directory is ever read in full: it
// is listed one page at a time, and the listing skips over each subdirectory, however many keys that
// contains.

import { type Bytes, common, EVERYTHING, folderOf, LAST, prefixEnd, prefixed, type Range } from "./bytes.js";
import { button, fill, h, messageOf } from "./dom.js";
import { addressOf, historyLink, isPrefix, isSingle, nameOfRange, printableKey, shownName } from "./names.js";
import { countKeys, range } from "./reads.js";

/**
 * Entries per page, and keys per request. A page's directories are counted in one transaction, which allows
 * 128 operations.
 */
const PAGE = 60;
/** The most requests per page. Skipping a large directory takes one request. */
const REQUESTS_MAX = 20;

interface Entry {
  readonly name: Bytes;
  readonly isFolder: boolean;
}

interface Page {
  readonly entries: readonly Entry[];
  /** Where the next page begins; undefined after the last one. */
  readonly next: Bytes | undefined;
}

/** The most characters shown in a row. */
const LABEL_MAX = 80;

/** The keys that a directory in the tree shows. */
interface Folder {
  readonly label: string;
  /** The common prefix of its keys, which is left out of its entries' labels. */
  readonly prefix: Bytes;
  readonly keys: Range;
}

/** If there are several ranges, this many start out expanded. */
const OPEN_MAX = 5;

/** @param prefix the common prefix of the range; a subdirectory ends at the next "/" after it */
async function list(keys: Range, prefix: Bytes, signal: AbortSignal): Promise<Page> {
  const entries: Entry[] = [];
  let start = keys.start;
  for (let requests = 0; requests < REQUESTS_MAX && entries.length < PAGE; requests++) {
    if (start >= keys.end) return { entries, next: undefined };
    const request = { keys_only: true, limit: PAGE };
    const { kvs = [], more } = await range({ start, end: keys.end }, request, signal);
    for (const { key } of kvs) {
      const name = atob(key);
      if (name < start) continue;
      const folder = folderOf(name, prefix);
      entries.push({ name: folder ?? name, isFolder: folder !== undefined });
      start = folder === undefined ? `${name}\0` : prefixEnd(folder);
    }
    if (more !== true) return { entries, next: undefined };
  }
  return { entries, next: start };
}

export function newTree(): HTMLElement {
  return h("ul", { class: "tree", keydown: (event) => moveFocus(event as KeyboardEvent) });
}

/** The ranges that a user may read, at the top of the tree. */
export async function addRanges(
  tree: HTMLElement,
  ranges: readonly Range[],
  signal: AbortSignal,
): Promise<void> {
  const [first] = ranges;
  if (first?.start === EVERYTHING.start && first.end === LAST) return addPage(tree, first, "", signal);
  const folders: [Folder, HTMLElement][] = [];
  for (const keys of ranges) {
    if (isSingle(keys)) {
      tree.append(leaf(keys.start, ""));
      continue;
    }
    const prefix = isPrefix(keys) ? keys.start.slice(0, keys.start.lastIndexOf("/") + 1) : "";
    const one = { label: prefix === keys.start ? printableKey(prefix) : nameOfRange(keys), prefix, keys };
    const item = folderItem(one, signal);
    folders.push([one, item]);
    tree.append(item);
    if (ranges.length <= OPEN_MAX) item.querySelector("button")!.click();
  }
  await addCounts(folders, signal);
}

/** Adds a page of keys, and a button for the next one. */
export async function addPage(
  tree: HTMLElement,
  keys: Range,
  prefix: Bytes,
  signal: AbortSignal,
): Promise<void> {
  const waiting = h("li", { class: "quiet" }, "Loading…");
  tree.append(waiting);
  let page: Page;
  try {
    page = await list(keys, prefix, signal);
  } catch (error) {
    if (signal.aborted) return;
    const again = (): void => {
      waiting.remove();
      void addPage(tree, keys, prefix, signal);
    };
    const failure = h("span", { class: "failure" }, messageOf(error));
    return fill(waiting, failure, button("Try again", "", again));
  }
  const { entries, next } = page;
  const folders: [Folder, HTMLElement][] = [];
  const items = entries.map(({ name, isFolder }) => {
    if (!isFolder) return leaf(name, prefix);
    const one = { label: labelOf(name, prefix), prefix: name, keys: common(prefixed(name), keys) };
    const item = folderItem(one, signal);
    folders.push([one, item]);
    return item;
  });
  waiting.replaceWith(...items);
  void addCounts(folders, signal);
  if (next !== undefined) {
    const more = button("More…", "row more", () => {
      more.parentElement!.remove();
      void addPage(tree, { start: next, end: keys.end }, prefix, signal);
    });
    tree.append(h("li", {}, more));
  }
  // A directory that is the only entry on its level is expanded automatically.
  if (entries.length === 1 && next === undefined && folders.length === 1)
    items[0].querySelector("button")!.click();
}

function labelOf(name: Bytes, prefix: Bytes): string {
  return printableKey(name.slice(prefix.length)) || printableKey(name);
}

/** Long names often differ only at their ends. */
function shortened(label: string): string {
  const chars = Array.from(label);
  if (chars.length <= LABEL_MAX) return label;
  return `${chars.slice(0, LABEL_MAX / 2).join("")}…${chars.slice(1 - LABEL_MAX / 2).join("")}`;
}

function leaf(name: Bytes, prefix: Bytes): HTMLLIElement {
  const href = addressOf(name);
  const current = location.hash === href ? "true" : undefined;
  const properties = { class: "row", href, title: printableKey(name), "aria-current": current };
  return h(
    "li",
    {},
    h("a", properties, h("span", { class: "label" }, shownName(shortened(labelOf(name, prefix))))),
  );
}

function folderItem({ label, prefix, keys }: Folder, signal: AbortSignal): HTMLLIElement {
  const inside = h("ul", { hidden: true });
  const row = button("", "row folder", () => {
    const isOpen = row.getAttribute("aria-expanded") === "true";
    row.setAttribute("aria-expanded", String(!isOpen));
    inside.hidden = isOpen;
    if (isOpen) return;
    fill(inside);
    void addPage(inside, keys, prefix, signal);
  });
  row.setAttribute("aria-expanded", "false");
  row.title = label;
  fill(row, h("span", { class: "label" }, shownName(shortened(label))), h("span", { class: "count" }));
  // A range of a permission need not be a prefix.
  const shown = isPrefix(keys) ? keys.start : prefix;
  const history = shown !== "" && historyLink(shown);
  return h("li", {}, h("div", { class: "folder-line" }, row, history), inside);
}

/** Adds the number of keys to each directory, using one transaction for all of them. */
async function addCounts(folders: readonly (readonly [Folder, HTMLElement])[], signal: AbortSignal) {
  const counted = folders.slice(0, PAGE);
  if (counted.length === 0) return;
  const ranges = counted.map(([{ keys }]) => keys);
  // The counts are optional, so the tree stays usable if this request fails.
  const counts = await countKeys(ranges, signal).catch(() => []);
  for (const [i, count] of counts.entries())
    counted[i][1].querySelector(".count")!.textContent = count.toLocaleString("en");
}

/** The up and down keys move between rows; right and left expand and collapse directories. */
function moveFocus(event: KeyboardEvent): void {
  const row = (event.target as Element).closest<HTMLElement>(".row");
  const tree = (event.currentTarget as Element).querySelectorAll<HTMLElement>(".row");
  const rows = [...tree].filter((one) => one.offsetParent !== null);
  const at = row === null ? -1 : rows.indexOf(row);
  const isOpen = row?.getAttribute("aria-expanded");
  if (event.key === "ArrowDown") rows[at + 1]?.focus();
  else if (event.key === "ArrowUp") rows[at - 1]?.focus();
  else if (event.key === "ArrowRight" && isOpen === "false") row?.click();
  else if (event.key === "ArrowLeft" && isOpen === "true") row?.click();
  else if (event.key === "ArrowLeft")
    row?.closest("ul")?.parentElement?.querySelector<HTMLElement>(".row")?.focus();
  else return;
  event.preventDefault();
}
