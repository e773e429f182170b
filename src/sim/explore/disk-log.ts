// A member's disk in the Raft model checker: its log entries and its hard state as of the last write. The
// content is immutable, so keeping an old copy of a disk costs nothing.

import { type ConfState, type Entry, HardState, NO_ENTRIES } from "#proto";
import { Configuration, changeConfiguration, confChangeOf, type LogStorage, TERM_UNAVAILABLE } from "#raft";

export interface Content {
  readonly saved: HardState;
  readonly entries: readonly Entry[];
}

/** Elections begin with term 2, as in a new cluster. */
export const BLANK: Content = { saved: new HardState(1), entries: NO_ENTRIES };

export class DiskLog implements LogStorage {
  content = BLANK;

  constructor(private readonly first: ConfState) {}

  initialState(): { readonly hardState: HardState; readonly confState: ConfState } {
    const { saved, entries } = this.content;
    let configuration = Configuration.fromConfState(this.first);
    for (const entry of entries.slice(0, saved.commit)) {
      const change = confChangeOf(entry);
      const changed = change === undefined ? undefined : changeConfiguration(configuration, change);
      if (changed?.ok === true) configuration = changed.configuration;
    }
    return { hardState: saved, confState: configuration.toConfState() };
  }

  firstIndex(): number {
    return 1;
  }

  lastIndex(): number {
    return this.content.entries.length;
  }

  term(index: number): number {
    return index === 0 ? 0 : (this.content.entries[index - 1]?.term ?? TERM_UNAVAILABLE);
  }

  entries(lo: number, hi: number): readonly Entry[] {
    return this.content.entries.slice(lo - 1, hi - 1);
  }

  snapshot(): undefined {
    return undefined;
  }

  save(saved: HardState, entries: readonly Entry[]): void {
    this.content = { saved, entries: appended(this.content.entries, entries) };
  }
}

/** Returns the log with these entries appended. They replace those at their indexes and after them. */
export function appended(log: readonly Entry[], entries: readonly Entry[]): readonly Entry[] {
  return entries.length === 0 ? log : log.slice(0, entries[0].index - 1).concat(entries);
}
