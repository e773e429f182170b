// A backup location in memory, and the promises about what members delete from it. It remembers every file that
// was ever written, so the checks compare what can be restored with what could be if nothing had been deleted.
// They use the reader's view of the files, and nothing of the retention code.
//
//   unrelated backup   No member deletes or replaces a file whose data comes from another bootstrap than its own.
//   retention          No deletion loses a point of the span that --backup-keep and --backup-interval promise.

import { type Backup, type Bucket, backupOf, type Chunks, catalogOf } from "#backup";
import type { Random } from "#base";
import { EventKind } from "../event-queue.js";
import type { Life } from "../life.js";
import { around, type RecoveryPlan } from "../plan.js";
import type { Recorder } from "../recorder.js";
import type { World } from "../world.js";
import { MemoryStore } from "./memory-store.js";

const LATENCY_MS = 5;
/** The names of full backups have whole seconds, and the members' clocks differ a little. */
const TOLERANCE_MS = 1200;

/** A process that uses a location. */
export interface Author {
  readonly life: Life;
  /** The first write of its state, once it has served one. */
  root: string | undefined;
}

export class BackupLocation {
  readonly files = new Map<string, Uint8Array>();
  private readonly authors = new Map<string, Author>();
  private readonly removals: { readonly name: string; readonly by: Author; readonly of: Author }[] = [];

  constructor(
    private readonly world: World,
    private readonly plan: RecoveryPlan,
    private readonly recorder: Recorder,
    private readonly random: Random,
  ) {}

  /** Returns the full backups, or those whose data began with the write `root`. */
  backups(root?: string): Backup[] {
    const isWanted = (name: string): boolean => root === undefined || this.authors.get(name)?.root === root;
    return backupsAmong([...this.files.keys()].filter(isWanted));
  }

  open(author: Author): Bucket {
    const bucket = new WatchedBucket(this.files, (name, wasThere) => this.onChanged(author, name, wasThere));
    bucket.faultOf = async () => {
      await this.world.sleep(around(this.random, LATENCY_MS), EventKind.Disk, author.life);
      if (this.random.float() >= this.plan.locationFailures) return undefined;
      return this.random.below(2) === 0 ? "fail" : "lose-response";
    };
    return bucket;
  }

  /** To be called at the end, because the root of a process is known only once it has served a write. */
  checkRemovals(): void {
    for (const { name, by, of } of this.removals) {
      if (by.root === undefined || of.root === undefined || by.root === of.root) continue;
      const text = `m${by.life.place}, whose data began with ${by.root}, removed ${name}, whose data began with ${of.root}`;
      this.recorder.violate("unrelated backup", text);
      return;
    }
  }

  private onChanged(author: Author, name: string, wasThere: boolean): void {
    const isThere = this.files.has(name);
    this.world.say(() => `m${author.life.place} ${isThere ? "writes" : "deletes"} ${name}`);
    const of = this.authors.get(name);
    if (wasThere && of !== undefined) this.removals.push({ name, by: author, of });
    if (isThere) {
      this.authors.set(name, author);
      return;
    }
    const { backupKeep, backupIntervalMs } = this.plan;
    const fromMs = author.life.clock.wallTime() - (backupKeep - 1) * backupIntervalMs + TOLERANCE_MS;
    const lost = this.plan.backups === "continuous" ? this.lostSpan(fromMs) : this.lostBackup(fromMs);
    if (lost !== undefined)
      this.recorder.violate("retention", `after m${author.life.place} deleted ${name}, ${lost}`);
  }

  private lostSpan(fromMs: number): string | undefined {
    const kept = catalogOf(listingOf(this.files));
    for (const { id, clusterId, spans } of catalogOf(listingOf(this.authors))) {
      const left = kept.find((one) => one.id === id && one.clusterId === clusterId)?.spans ?? [];
      for (const { from, to } of spans) {
        const startMs = Math.max(from.timeMs, fromMs);
        if (to.timeMs < fromMs || left.some((one) => one.from.timeMs <= startMs && one.to.index >= to.index))
          continue;
        return `history ${id} cannot be restored from ${new Date(startMs).toISOString()} to revision ${to.revision}`;
      }
    }
    return undefined;
  }

  /** Without an archive, each time of the span needs a backup that is at most an interval older than it could be. */
  private lostBackup(fromMs: number): string | undefined {
    const all = backupsAmong([...this.authors.keys()]);
    const standsIn = (kept: Backup, { name, madeAt }: Backup): boolean =>
      this.authors.get(kept.name)?.root === this.authors.get(name)?.root &&
      Math.abs(kept.madeAt - madeAt) < this.plan.backupIntervalMs;
    const kept = this.backups();
    const lost = all.find((one) => one.madeAt >= fromMs && !kept.some((other) => standsIn(other, one)));
    return lost && `no backup is within an interval of ${lost.name}`;
  }
}

/** Reports each change of a file, also one whose response is lost. */
class WatchedBucket extends MemoryStore implements Bucket {
  constructor(
    files: Map<string, Uint8Array>,
    private readonly onChanged: (name: string, wasThere: boolean) => void,
  ) {
    super(files);
  }

  override write(name: string, content: Chunks): Promise<number> {
    return this.watch(name, () => super.write(name, content));
  }

  override delete(name: string): Promise<void> {
    return this.watch(name, () => super.delete(name));
  }

  async uploadInParts(
    name: string,
    content: Chunks,
    isStillWanted: () => Promise<boolean>,
  ): Promise<boolean> {
    const parts: Uint8Array[] = [];
    for await (const chunk of content) parts.push(Buffer.from(chunk));
    if (!(await isStillWanted())) return false;
    await this.write(name, parts);
    return true;
  }

  private async watch<T>(name: string, change: () => Promise<T>): Promise<T> {
    const before = this.files.get(name);
    try {
      return await change();
    } finally {
      if (this.files.get(name) !== before) this.onChanged(name, before !== undefined);
    }
  }
}

function backupsAmong(names: readonly string[]): Backup[] {
  return names.flatMap((name) => backupOf(name, 1) ?? []);
}

function listingOf(files: ReadonlyMap<string, unknown>): { name: string; bytes: number }[] {
  return [...files.keys()].map((name) => ({ name, bytes: 1 }));
}
