// Finds where a member continues the archive: at the tip of the newest directory whose last entry is also in its own
// log. Not even the history ID proves that, because a copy of the data directory has it too. This file only reads.

import type { Clock } from "#base";
import { isNamedAfter } from "../labels.js";
import type { BackupStore } from "../store/index.js";
import { type End, findEnd, findEndAgain, rivalsAmong } from "./archive-end.js";
import type { MemberLog } from "./member-log.js";
import { lastPart, type SegmentFile } from "./names.js";
import { entryChecksum } from "./segment.js";
import type { Shortcuts } from "./shortcuts.js";

/** How many of the newest directories a member considers, besides those named after its history. */
const CANDIDATES_MAX = 4;
/** How often a member that follows a directory looks for a newer one. */
const SEARCH_MS = 300_000;
const FIRST_SEARCH_MS = 15_000;

export class TipFinder {
  /** The directory that this member last recognized as its own. */
  directory: string | undefined;
  /** The end of the archive as this member last saw it. */
  tip: SegmentFile | undefined;
  /** It has left the tip to its writer after a start. If it is a copy, its backups do not fit that directory. */
  isDeferring = false;
  private readonly recognized = new Set<string>();
  readonly foreign = new Set<string>();
  /** The paths of the rival segments that were compared with the log, which is costly for old entries. */
  private checkedRivals: readonly string[] = [];
  private adoptedAtMs = 0;
  /** Undefined if the next round has to search all directories. */
  private searchedAtMs: number | undefined;

  /** @param onMissing is called when a listing lacks a segment that this process has written */
  constructor(
    private readonly log: MemberLog,
    private readonly store: BackupStore,
    private readonly clock: Clock,
    private readonly shortcuts: Shortcuts | undefined,
    private readonly onMissing: () => void,
  ) {}

  /** The directories that this process has found to be of its own log and history. */
  get followed(): string[] {
    return [...this.recognized].filter(
      (directory) => this.mayContinue(directory) && !this.foreign.has(directory),
    );
  }

  /** The names of the directories that have an entry which is not in this member's log. */
  get foreignNames(): string[] {
    return [...this.foreign].map(lastPart);
  }

  /** Returns the end as it was last seen, or undefined if all directories have to be searched. */
  lastEnd(): End | undefined {
    const { directory, tip, searchedAtMs } = this;
    if (directory === undefined || !tip?.path.startsWith(directory) || !this.mayContinue(directory))
      return undefined;
    if (searchedAtMs === undefined) return undefined;
    // A member that stalled while this directory was begun may begin another, so its writer looks sooner.
    const soonMs = Math.min(SEARCH_MS, Math.max(FIRST_SEARCH_MS, searchedAtMs - this.adoptedAtMs));
    const waitMs = tip.writer === this.log.memberId ? soonMs : SEARCH_MS;
    if (this.clock.now() - searchedAtMs >= waitMs) return undefined;
    return { directory, tip, segments: [tip] };
  }

  /** Finds the end with at most one listing, as long as the same member keeps writing the same directory. */
  async knownEnd(): Promise<End | undefined> {
    const { log, store } = this;
    const last = this.lastEnd();
    if (last === undefined || this.shortcuts?.mayContinue(last.tip)) return last;
    const end = this.compared(await findEndAgain(store, last.directory, last.tip));
    // A writer that seems to have stopped may have begun another directory.
    return end?.tip.path === last.tip.path && last.tip.writer !== log.memberId ? undefined : end;
  }

  /** Yields the ends of those directories that may be this member's. @param directories newest first */
  async *candidates(directories: readonly string[]): AsyncGenerator<End, void> {
    for (const [place, directory] of directories.entries()) {
      const isLikely = place < CANDIDATES_MAX || this.hasOwnName(directory) || directory === this.directory;
      if (!isLikely || !this.mayContinue(directory) || this.foreign.has(directory)) continue;
      const end = this.compared(await findEnd(this.store, directory));
      if (end !== undefined) yield end;
    }
  }

  /** Whether a copy of the cluster has added other entries. No restore gets past them, even if the tip is ours. */
  async isForked(segments: readonly SegmentFile[]): Promise<boolean> {
    const rivals = rivalsAmong(segments);
    for (const rival of rivals)
      if (!this.checkedRivals.includes(rival.path) && (await this.isInLog(rival)) === false) return true;
    if (rivals.length > 0) this.checkedRivals = rivals.map(({ path }) => path);
    return false;
  }

  /** Whether the log has the last entry of a segment; undefined if it no longer reaches back that far. */
  async isInLog({ last, checksum }: SegmentFile): Promise<boolean | undefined> {
    const [entry] = await this.log.read(last, last, 1);
    return entry && entryChecksum(entry) === checksum;
  }

  requireSearch(): void {
    this.searchedAtMs = undefined;
  }

  onSearched(): void {
    this.searchedAtMs = this.clock.now();
  }

  adopt(directory: string): void {
    if (directory !== this.directory) this.adoptedAtMs = this.clock.now();
    this.directory = directory;
    this.recognized.add(directory);
    this.foreign.delete(directory);
  }

  /** Records the tip, and returns whether it has changed. */
  see(tip: SegmentFile): boolean {
    if (tip.path === this.tip?.path) return false;
    if (tip.writer !== this.log.memberId) this.log.timeline.observe(tip.timeMs);
    this.tip = tip;
    this.isDeferring = this.shortcuts?.mustWait(tip) === true;
    return true;
  }

  /** If the archive was deleted while this member wrote without a listing, its segments have no base. */
  private compared(end: End | undefined): End | undefined {
    if (end !== undefined && end.directory === this.directory && this.shortcuts?.onListed(end))
      this.onMissing();
    return end;
  }

  /** After --force-new-cluster, the log still has the entries of the parent's directories. */
  private mayContinue(directory: string): boolean {
    return this.log.history()?.cause !== "force-new-cluster" || this.hasOwnName(directory);
  }

  private hasOwnName(directory: string): boolean {
    const history = this.log.history();
    return history !== null && isNamedAfter(directory, history.id);
  }
}
