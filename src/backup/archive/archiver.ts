// Runs --backup-continuous on one member. When a segment is due (schedule.ts), it finds the end of the archive,
// and continues the newest history whose last entry is also in its own log. The cluster ID and the index do
// not prove that, because a restored cluster can have both. If there is no such history, it begins one and
// asks for a full backup.
//
// One round runs at a time, and all it knows about the archive comes from its listing. So a crash, a lost
// response or a second writer needs no special handling. A failed round is retried; it never stops the member.

import { type Clock, endOf, errorText, type Logger, systemErrorText, type Timer } from "#base";
import type { Mark } from "#server";
import type { BackupStore, Encoding } from "../store/index.js";
import { HistoryWriter } from "./history-writer.js";
import { listHistories, listHistory, listNewest } from "./listing.js";
import type { MemberLog } from "./member-log.js";
import {
  archiveDirectory,
  type Base,
  basePath,
  historyId,
  lastPart,
  parseHistoryId,
  type SegmentFile,
} from "./names.js";
import { prune } from "./retention.js";
import { isDue, mayBegin, type Standing, WRITER_WAIT_MS } from "./schedule.js";
import { entryChecksum } from "./segment.js";

const POLL_MS = 250;
/** How often the writer takes new entries from Raft's log, which may hold as few as 5,000. */
const KEEP_MS = 50;
const RETRY_MS = 1000;
const WARNING_INTERVAL_MS = 30_000;
/** How long a member that stops tries to archive its last entries. */
export const FINISH_MS = 3000;
/** How many of the newest histories a member considers. More than one is live only if clusters share an ID. */
const CANDIDATES_MAX = 4;

export interface ArchiverOptions {
  /** The member whose entries are archived. */
  readonly log: MemberLog;
  /** The archiver closes it. */
  readonly store: BackupStore;
  /** How segments are compressed and encrypted. */
  readonly encoding: Encoding;
  /** Runs the schedule and the deadlines. */
  readonly clock: Clock;
  /** Receives failures, gaps and new histories. */
  readonly logger: Logger;
  /** Returns a random 32-bit number. */
  readonly random: () => number;
  /** Whether the existing histories must not be continued, as after --force-new-cluster. */
  readonly startsAnew: boolean;
  /** Called when this member has begun a history, which needs a full backup. */
  readonly onBegun: () => void;
}

/** The end of one history. */
interface Candidate {
  readonly directory: string;
  readonly tip: SegmentFile;
  /** The segments in the tip's directory. */
  readonly segments: readonly SegmentFile[];
}

export class Archiver {
  readonly counts = { failures: 0, gaps: 0 };
  /** The directory of the history that this member last recognized as its own. */
  history: string | undefined;
  /** The end of the archive as this member last saw it, and when that changed. */
  private tip: SegmentFile | undefined;
  private tipChangedAtMs = 0;
  /** The entries after the tip up to this index need no segment. */
  private covered = 0;
  private blockedSinceMs: number | undefined;
  private foreign: Set<string> | undefined;
  /** Entries from before a start are of unknown age, and those before a stop cannot wait. */
  private isUrgent = true;
  private unsavedBase: string | undefined;
  private warnedAtMs: number | undefined;
  private timer: Timer | undefined;
  private keepTimer: Timer | undefined;
  private running: Promise<void> = Promise.resolve();
  private isClosing = false;

  constructor(private readonly options: ArchiverOptions) {}

  /** How long ago this member applied the oldest entry that it has not seen in the archive. */
  get lagMs(): number {
    return this.standing().lagMs ?? 0;
  }

  /** The time up to which the archive is complete, as far as this member knows; 0 without a history. */
  get completeMs(): number {
    return this.history === undefined ? 0 : (this.tip?.timeMs ?? 0);
  }

  start(): void {
    this.schedule(0);
    this.keepEntries();
  }

  /** Archives the remaining entries. It takes at most `FINISH_MS`, whatever the destination does. */
  async close(): Promise<void> {
    const { clock, log, logger, store } = this.options;
    this.isClosing = true;
    clock.clearTimer(this.timer);
    clock.clearTimer(this.keepTimer);
    let isFinished = false;
    const finish = async (): Promise<void> => {
      await this.running;
      log.timeline.mark();
      this.isUrgent = true;
      isFinished = this.standing().lagMs === undefined || (await this.tryRound());
    };
    if (this.history !== undefined) await endOf(finish(), clock, FINISH_MS);
    store.close();
    if (this.history !== undefined && !isFinished && !log.isStopped())
      logger.warn("stopping before all writes are archived", { location: store.location });
  }

  /** Whether the history has none of these full backups as a base, so that nothing of it can be restored. */
  async lacksBase(backups: readonly { readonly name: string }[]): Promise<boolean> {
    await this.saveBase();
    if (this.history === undefined) return false;
    const { bases } = await listHistory(this.options.store, this.history);
    return !bases.some((base) => backups.some(({ name }) => name === base.name));
  }

  /** @param history the value of `history` when the backup's state was taken */
  async addBase(history: string, base: Omit<Base, "path">): Promise<void> {
    this.unsavedBase = basePath(history, base);
    await this.saveBase();
  }

  /** Applies retention, after full backups were deleted. */
  prune(): Promise<void> {
    return prune(this.options.store, this.options.log.clusterId, this.history);
  }

  private async saveBase(): Promise<void> {
    if (this.unsavedBase !== undefined) await this.options.store.write(this.unsavedBase, []);
    this.unsavedBase = undefined;
  }

  private schedule(delayMs: number): void {
    if (this.isClosing || this.options.log.isStopped()) return;
    this.timer = this.options.clock.setTimer(delayMs, () => {
      if (!this.wantsToWrite()) return this.schedule(POLL_MS);
      this.running = this.tryRound().then((isDone) => this.schedule(isDone ? POLL_MS : RETRY_MS));
    });
  }

  /** Only a writer whose destination works keeps entries, so an outage does not add to the member's memory. */
  private keepEntries(): void {
    const { clock, log } = this.options;
    if (log.isStopped()) return;
    const isWriter = this.tip?.writer === log.memberId && this.lagMs < 2 * WRITER_WAIT_MS;
    log.keepFrom(isWriter ? this.tip?.last : undefined);
    this.keepTimer = clock.setTimer(isWriter ? KEEP_MS : POLL_MS, () => this.keepEntries());
  }

  private wantsToWrite(): boolean {
    return this.isUrgent || this.tip === undefined || isDue(this.standing());
  }

  private standing(): Standing {
    const { clock, log } = this.options;
    return {
      ...log.place(),
      wroteLast: this.tip?.writer === log.memberId,
      lagMs: log.timeline.ageAfter(Math.max(this.tip?.last ?? 0, this.covered)),
      idleMs: clock.now() - this.tipChangedAtMs,
    };
  }

  /** Resolves to false if the round has to be retried. It never rejects. */
  private async tryRound(): Promise<boolean> {
    const { clock, log, logger, store } = this.options;
    try {
      if (log.isStopped() || !(await this.round())) return false;
      if (this.warnedAtMs !== undefined) logger.info("archiving works again", { location: store.location });
      this.warnedAtMs = undefined;
      this.blockedSinceMs = undefined;
      this.isUrgent = false;
      return true;
    } catch (error) {
      this.counts.failures++;
      // The other members get their full time to continue once the destination is back.
      this.blockedSinceMs = undefined;
      if (this.isClosing || clock.now() - (this.warnedAtMs ?? -WARNING_INTERVAL_MS) < WARNING_INTERVAL_MS)
        return false;
      this.warnedAtMs = clock.now();
      logger.warn("failed to archive writes", {
        location: store.location,
        error: systemErrorText(error) ?? errorText(error),
        remedy:
          "make the backup location writable before the WAL segments that --max-wals retains are purged",
      });
      return false;
    }
  }

  private async round(): Promise<boolean> {
    const { log, store } = this.options;
    const histories = await listHistories(store, log.clusterId);
    this.foreign ??= new Set(this.options.startsAnew ? histories : []);
    let unreadable: Candidate | undefined;
    for (const directory of histories.slice(0, CANDIDATES_MAX)) {
      if (this.foreign.has(directory)) continue;
      const segments = await listNewest(store, (await listHistory(store, directory)).groups);
      const tip = segments.at(-1);
      if (tip === undefined) continue;
      const candidate = { directory, tip, segments };
      const outcome = await this.follow(candidate);
      if (outcome === "done" || outcome === "retry") return outcome === "done";
      if (outcome === "foreign") this.foreign.add(directory);
      else unreadable ??= candidate;
    }
    return this.beginIfBlocked(histories[0], unreadable?.tip);
  }

  /** Continues a history if it is this member's and a segment is due. */
  private async follow({
    directory,
    tip,
    segments,
  }: Candidate): Promise<"done" | "retry" | "foreign" | "unreadable"> {
    const { log, store, encoding } = this.options;
    const { applied, completeMs } = await this.confirmedState();
    if (applied === undefined) return "retry";
    // The tip was listed before the confirmation, so this cluster's log would have reached it by now.
    if (tip.last > applied.index) return completeMs === undefined ? "retry" : "foreign";
    if (directory === this.history) {
      this.see(tip);
      if (!this.wantsToWrite()) return "done";
    }
    const [entry] = await log.read(tip.last, tip.last, 1);
    if (entry === undefined) return "unreadable";
    if (entryChecksum(entry) !== tip.checksum) return "foreign";
    if (directory !== this.history) log.timeline.observe(tip.timeMs);
    this.history = directory;
    this.see(tip);
    if (!this.wantsToWrite()) return "done";
    const writer = new HistoryWriter(log, store, encoding, directory, tip);
    const isComplete = await writer.append(applied, completeMs);
    this.see(writer.tip);
    if (!isComplete) return "unreadable";
    this.covered = applied.index;
    this.tipChangedAtMs = this.options.clock.now();
    await writer.tidy(segments);
    return "done";
  }

  /** @param unreadable the tip of a history that this member's log no longer reaches back to */
  private async beginIfBlocked(
    newest: string | undefined,
    unreadable: SegmentFile | undefined,
  ): Promise<boolean> {
    const { clock, encoding, log, logger, random, store } = this.options;
    const { applied, completeMs } = await this.confirmedState();
    if (applied === undefined || completeMs === undefined || this.isClosing) {
      this.blockedSinceMs = undefined;
      return false;
    }
    const isGap = unreadable !== undefined;
    if (isGap && unreadable.revision === applied.revision && !log.place().isOnlyMember) {
      // This member has installed a snapshot, and no key has changed since the tip. As long as another member
      // advances the archive's time, nothing is missing.
      this.see(unreadable);
      this.covered = applied.index;
      if (!isDue(this.standing())) return true;
    }
    this.blockedSinceMs ??= clock.now();
    const [entry] = await log.read(applied.index, applied.index, 1);
    if (entry === undefined || entry.data.length === 0) {
      log.proposeNothing();
      return false;
    }
    if (!mayBegin(log.place(), isGap, clock.now() - this.blockedSinceMs)) return false;
    const number = (parseHistoryId(lastPart(newest ?? ""))?.number ?? 0) + 1;
    const directory = `${archiveDirectory(log.clusterId)}/${historyId(number, isGap ? "gap" : "new", random())}`;
    const start = { ...applied, timeMs: completeMs };
    this.see((await HistoryWriter.begin(log, store, encoding, directory, entry, start)).tip);
    this.history = directory;
    this.covered = applied.index;
    if (isGap) {
      this.counts.gaps++;
      logger.warn("the archive has a gap, because the WAL no longer has the writes that it lacks", {
        history: directory,
        "after-revision": unreadable.revision,
        "before-revision": applied.revision,
        remedy:
          "a full backup follows now; raise --max-wals to outlast longer outages of the backup location",
      });
    } else logger.info("began a new history in the archive", { history: directory });
    this.options.onBegun();
    return true;
  }

  /** Everything committed before `completeMs` is in `applied`. Without a quorum that time is unknown. */
  private async confirmedState(): Promise<{ applied: Mark | undefined; completeMs: number | undefined }> {
    const { log } = this.options;
    const askedMs = log.timeline.now();
    const completeMs = (await log.confirm()) ? askedMs : undefined;
    return { applied: log.isStopped() ? undefined : log.timeline.mark(), completeMs };
  }

  private see(tip: SegmentFile): void {
    const { clock, log } = this.options;
    if (tip.path === this.tip?.path) return;
    if (tip.writer !== log.memberId) log.timeline.observe(tip.timeMs);
    this.tip = tip;
    // Another member is making progress, and may get past the entries that this one lacks.
    this.blockedSinceMs = undefined;
    this.tipChangedAtMs = clock.now();
  }
}
