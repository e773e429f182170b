// Lists a directory of the web console's tree, in which "/" separates directories. No directory is read in full:
// the listing skips over each subdirectory, however many keys that contains. A skip takes a request. The listing
// remembers where it skipped to, so that a refresh reads all those pieces in one transaction.

import { type Bytes, common, folderOf, prefixEnd, prefixed, type Range } from "../data/bytes.js";
import { countKeys, range, rangeEach } from "./reads.js";
import type { Load } from "./resource.js";

const PAGE = 60;

export interface Entry {
  readonly name: Bytes;
  /** The keys of a subdirectory; undefined for a key. */
  readonly keys?: Range | undefined;
  readonly count?: number | undefined;
}

export interface Listed {
  readonly entries: readonly Entry[];
  /** How many keys follow the last entry; undefined while the listing is still being read. */
  readonly left: number | undefined;
}

export class Listing {
  private wanted = PAGE;
  /** Where the pieces of the last listing began, except the first one. */
  private cuts: readonly Bytes[] = [];

  /** @param prefix the common prefix of the keys; a subdirectory ends at the next "/" after it */
  constructor(
    private readonly keys: Range,
    private readonly prefix: Bytes,
  ) {}

  showMore(): void {
    this.wanted += PAGE;
  }

  readonly load: Load<Listed> = async ({ signal, show, previous }) => {
    const onPiece = (entries: readonly Entry[]): void => {
      if (previous?.left === undefined) show({ entries: [...entries], left: undefined });
    };
    const { entries, next } = await this.walk(signal, onPiece);
    const folders = entries.flatMap(({ keys }) => keys ?? []);
    const rest = next < this.keys.end ? [{ start: next, end: this.keys.end }] : [];
    const counts = await countKeys([...folders, ...rest], signal);
    const counted = entries.map((entry) => (entry.keys ? { ...entry, count: counts.shift() } : entry));
    return { entries: counted, left: counts[0] ?? 0 };
  };

  private async walk(signal: AbortSignal, onPiece: (entries: readonly Entry[]) => void) {
    const { keys, wanted } = this;
    const request = { keys_only: true, limit: PAGE };
    const starts = [keys.start, ...this.cuts];
    const pieces = starts.map((start, i) => ({ start, end: starts[i + 1] ?? keys.end }));
    const responses = await rangeEach(pieces, request, signal);
    const entries: Entry[] = [];
    const cuts: Bytes[] = [];
    let next = keys.start;
    let hadMore = false;
    for (const [i, { end }] of pieces.entries()) {
      let [start, response] = [starts[i], responses[i]];
      while (entries.length < wanted) {
        // An empty piece is kept only if it ends a large subdirectory, so that old cuts do not pile up.
        if (start > keys.start && (response.kvs !== undefined || hadMore)) cuts.push(start);
        hadMore = response.more === true;
        for (const { key } of response.kvs ?? []) {
          if (atob(key) >= next && entries.length < wanted) next = this.add(atob(key), entries);
        }
        if (!hadMore || next >= end || entries.length === wanted) break;
        onPiece(entries);
        start = next;
        response = await range({ start, end }, request, signal);
      }
    }
    this.cuts = cuts;
    return { entries, next: entries.length < wanted ? keys.end : next };
  }

  /** Adds the entry that contains a key. @returns where the next entry may begin */
  private add(key: Bytes, entries: Entry[]): Bytes {
    const folder = folderOf(key, this.prefix);
    entries.push(
      folder === undefined ? { name: key } : { name: folder, keys: common(prefixed(folder), this.keys) },
    );
    return folder === undefined ? `${key}\0` : prefixEnd(folder);
  }
}
