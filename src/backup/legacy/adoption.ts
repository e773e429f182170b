// Up to 0.5.0, backups had no history ID, and a member expired all those with its cluster ID. Data from that time
// keeps this rule, or the same flags would need twice the space after an upgrade. Data that began with a bootstrap,
// a restore or a recovery under a later release adopts nothing.
//
// A file is not adopted if it is shown to be of other data: a full backup by its content (sample.ts), and a
// directory of the archive by its last entry or by one of its bases. Members have no private key, and need no
// permission to read a bucket. What they cannot read for these reasons expires as it did with 0.5.0.

import { type Clock, errorText, type Logger } from "#base";
import type { Server } from "#server";
import { WorkerHost } from "#storage";
import { stemOf } from "../backup-files.js";
import { type Holdings, type Owner, Ownership } from "../ownership.js";
import { Deadlines, SILENCE_MS } from "../store/deadlines.js";
import { type BackupStore, isDenied, readDecoded } from "../store/index.js";
import { contradicts, type Sample, sampleOfStream } from "./sample.js";

const HEAP_MB = 128;

/** The stems of backups, and the names of the archive's directories. */
export interface Verdicts {
  readonly adopted: ReadonlySet<string>;
  /** Those that are of other data, and need a label because the proof does not last. */
  readonly foreign: readonly string[];
}

export const NO_VERDICTS: Verdicts = { adopted: new Set(), foreign: [] };

type Content = "consistent" | "foreign" | "unreadable";

/**
 * Decides about the files whose history is unknown. It is pure.
 * @param contents what has been found in them, by stem or directory
 */
export function verdictsOf(
  holdings: Holdings,
  owner: Owner,
  contents: ReadonlyMap<string, Content>,
): Verdicts {
  const ownership = new Ownership(holdings, { ...owner, adopted: NO_VERDICTS.adopted });
  // A cluster that records its lack of an ID after this one has got one is another cluster.
  const labeled = new Set(holdings.labels.backups.map(({ backup }) => stemOf(backup)));
  const sinceMs = owner.history?.createdMs ?? Number.POSITIVE_INFINITY;
  const adopted = new Set<string>();
  const doubted = new Set<string>();
  for (const { name, madeAt } of holdings.backups) {
    const [stem, id] = [stemOf(name), ownership.ofBackup(name)];
    if (id === ownership.ownId) continue;
    const isOfAnother = id !== undefined || (labeled.has(stem) && madeAt > sinceMs);
    (isOfAnother || (contents.get(stem) ?? "consistent") !== "consistent" ? doubted : adopted).add(stem);
  }
  const foreign = [...doubted].filter(
    (stem) => contents.get(stem) === "foreign" && ownership.ofBackup(stem) === undefined,
  );
  for (const { name, bases } of holdings.directories) {
    if (ownership.ofDirectory(name) !== undefined) continue;
    const stems = bases.map((base) => stemOf(base.name));
    if (contents.get(name) === "foreign") foreign.push(name);
    if (contents.has(name) || stems.some((stem) => doubted.has(stem)))
      for (const stem of stems) adopted.delete(stem);
    else adopted.add(name);
  }
  return { adopted, foreign };
}

interface AdoptionParts {
  readonly server: Server;
  readonly store: BackupStore;
  /** Rejects unless the member's state is current. */
  readonly confirm: () => Promise<unknown>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Adoption {
  private readonly contents = new Map<string, Content>();
  private readonly deadlines: Deadlines;
  /** False once the bucket has denied a read. */
  private mayRead = true;

  constructor(private readonly parts: AdoptionParts) {
    this.deadlines = new Deadlines(parts.store.location, parts.clock);
  }

  /** @param foreign the directories that the archiver has found to be of another log */
  async judge(holdings: Holdings, owner: Owner, foreign: readonly string[]): Promise<Verdicts> {
    if (!this.parts.server.history.isUpgraded) return NO_VERDICTS;
    // The failure may have been transient.
    for (const [stem, content] of this.contents) if (content === "unreadable") this.contents.delete(stem);
    const verdicts = (): Verdicts =>
      verdictsOf(
        holdings,
        owner,
        new Map([...this.contents, ...foreign.map((name) => [name, "foreign"] as const)]),
      );
    const { adopted } = verdicts();
    const unread = holdings.backups
      .map(({ name }) => name)
      .filter(
        (name) => /\.db(\.gz)?$/.test(name) && adopted.has(stemOf(name)) && !this.contents.has(stemOf(name)),
      );
    if (this.mayRead && unread.length > 0) await this.read(unread);
    return verdicts();
  }

  /** Rejects the read in flight, so that a hung directory cannot delay the member's shutdown. */
  close(): void {
    this.deadlines.close();
  }

  private async read(names: readonly string[]): Promise<void> {
    const { confirm, store } = this.parts;
    await confirm();
    let thread: WorkerHost | undefined;
    const sampleOf = (name: string): Promise<unknown> => {
      const path = store.localPath(name);
      const onError = (error: Error): void => this.onUnreadable(name, error);
      if (path === undefined || !name.endsWith(".db"))
        return sampleOfStream(readDecoded(store, name, [])).catch(onError);
      return this.deadlines.within(SILENCE_MS, () => {
        thread ??= new WorkerHost("load-worker", store.location, HEAP_MB);
        return thread.request("sample", path).catch(onError);
      });
    };
    try {
      for (const name of names) {
        const sample = await sampleOf(name);
        if (!this.mayRead) return;
        this.contents.set(stemOf(name), sample === undefined ? "unreadable" : this.compare(sample as Sample));
      }
    } finally {
      // A thread that hangs in a read ends only once that has returned.
      void thread?.terminate();
    }
  }

  private onUnreadable(name: string, error: Error): void {
    const { logger, store } = this.parts;
    const fields = { name, error: errorText(error) };
    this.mayRead = store.localPath(name) !== undefined || !isDenied(error.cause);
    if (this.mayRead) logger.warn("keeping a backup that cannot be read", fields);
    else logger.info("backups without a history ID expire unchecked, because reading is denied", fields);
  }

  private compare(sample: Sample): Content {
    const { state, history, booted, tasks } = this.parts.server;
    if (tasks.timeline.mark() === undefined) throw new Error("the member is installing a snapshot");
    const { currentRevision: revision, compactedRevision } = state.store;
    const own = {
      revision,
      compactedRevision,
      historyIds: history.current === null ? [] : [history.current.id, ...history.current.ancestors],
      backend: booted.origin.backend,
    };
    return contradicts(sample, own) ? "foreign" : "consistent";
  }
}
