// Loads one key for the web console: its current state, which follows the changes, and its earlier versions.

import { type Bytes, single } from "../data/bytes.js";
import type { KeyValue } from "./api.js";
import { isKind } from "./errors.js";
import { pace } from "./pace.js";
import { getKey, isLost } from "./reads.js";
import type { Load } from "./resource.js";
import { Watch } from "./watch.js";

export interface LiveKey {
  /** Undefined if the key does not exist. */
  readonly kv: KeyValue | undefined;
  /** Whether the key has changed while it was open. */
  readonly isNews: boolean;
  /** The last state in which the page has seen the key exist. */
  readonly last: KeyValue | undefined;
  /** How often the versions that the page has seen were lost, as by a restore. */
  readonly losses: number;
}

/** Every attempt reads the key again, so a compaction or a restore leaves nothing old on the screen. */
export function liveKey(key: Bytes): Load<LiveKey> {
  let last: KeyValue | undefined;
  let losses = 0;
  return async ({ signal, show }) => {
    const update = (kv: KeyValue | undefined, isNews: boolean): void => {
      last = kv ?? last;
      show({ kv, isNews, last, losses });
    };
    for (; ; pace(signal)) {
      const { header, kvs } = await getKey(key, 0, signal);
      const hasLost = last !== undefined && (await isLost(last, header, signal));
      signal.throwIfAborted();
      if (hasLost) [last, losses] = [undefined, losses + 1];
      update(kvs?.[0], false);
      await new Watch([single(key)], Number(header.revision) + 1).follow(signal, (events) => {
        const event = events.at(-1);
        if (event !== undefined) update(event.type === "DELETE" ? undefined : event.kv, true);
      });
    }
  };
}

const VERSIONS_PER_PAGE = 10;

/** The versions of a key, newest first. Each is read at the revision just before its successor's. */
export class Versions {
  /** How many versions are shown. One more is read, to compare the last one with. */
  wanted = VERSIONS_PER_PAGE;
  isCompacted = false;
  readonly list: KeyValue[];

  constructor(newest: KeyValue) {
    this.list = [newest];
  }

  showMore(): void {
    this.wanted += VERSIONS_PER_PAGE;
  }

  readonly load: Load<readonly KeyValue[]> = async ({ signal }) => {
    while (this.list.length <= this.wanted && !this.isCompacted) {
      const { key, version, mod_revision } = this.list.at(-1)!;
      if (version === "1") break;
      try {
        const { kvs } = await getKey(atob(key), Number(mod_revision) - 1, signal);
        signal.throwIfAborted();
        if (kvs === undefined) break;
        this.list.push(kvs[0]);
      } catch (error) {
        if (!isKind(error, "compacted")) throw error;
        this.isCompacted = true;
      }
    }
    return [...this.list];
  };
}
