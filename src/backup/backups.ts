// Scheduled backups: --backup-dir or --backup-url, --backup-interval, --backup-keep. A backup is due when the newest one in the folder is older than the
// interval, whichever member has written it. What goes wrong is a warning, and is tried again; it never stops the member.

import { type Clock, errorText, type Logger, systemErrorText, type Timer } from "#base";
import { type EtcdConfig, withDefaults } from "#config";
import { ErrNoLeader, type MemberId } from "#proto";
import { confirmed, type Metrics, type Server } from "#server";
import { BackupBucket } from "./backup-bucket.js";
import type { Backup } from "./backup-files.js";
import { BackupFolder, tryToLoad } from "./backup-folder.js";

/** Longest pause between two looks at the folder, and after a failure. */
const LOOK_MS = 30_000;

/** Between the first looks of two members. */
const TURN_MS = 60_000;

interface BackupSettings {
  readonly intervalMs: number;
  readonly keep: number;
  /** For the log: the flag that names the place, its value, and what to look at when it fails. */
  readonly where: Readonly<Record<string, string>>;
  readonly remedy: string;
}

const FOLDER =
  "the member must reach a majority; the folder must exist, be writable for the member, and have room for the database";
const BUCKET =
  "the member must reach a majority; the bucket must exist; AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and, for a server of your own, AWS_ENDPOINT_URL must lead to it";

/** Where backups go. */
type Place = Pick<BackupFolder | BackupBucket, "list" | "write" | "delete"> & { close?(): void };

/** The figures of a member that saves none. `newestAt` is in milliseconds since 1970. */
const NONE = { newestAt: 0, newestBytes: 0, failures: 0, intervalMs: 0 };

/** @param backups undefined for a member that saves none */
export function registerBackups(metrics: Metrics, backups: Backups | undefined): void {
  const read = (figure: keyof typeof NONE) => () => (backups?.figures ?? NONE)[figure];
  const inSeconds = (figure: keyof typeof NONE) => () => read(figure)() / 1000;
  // biome-ignore format: a table, one metric a line
  metrics.add({
    gauges: [
      ["etcd_backup_last_success_timestamp_seconds", "When the state of the newest backup was current. 0: there is none.", inSeconds("newestAt")],
      ["etcd_backup_last_size_bytes", "Size of that backup.", read("newestBytes")],
      ["etcd_backup_interval_seconds", "The value of --backup-interval. 0: this member saves no backups.", inSeconds("intervalMs")],
    ],
    counters: [["etcd_backup_failures_total", "Backups that this member could not save.", read("failures")]],
  });
}

export class Backups {
  private timer: Timer | undefined;
  private running: Promise<void> | undefined;
  private isClosed = false;
  readonly figures = { ...NONE };

  /**
   * @returns undefined for a member that is to save none
   * @throws Error when the package for buckets is needed and missing
   */
  static of(config: EtcdConfig, server: Server, clock: Clock, logger: Logger): Backups | undefined {
    const { backupDir, backupUrl, backupIntervalMs, backupKeep } = withDefaults(config);
    if (backupDir === "" && backupUrl === "") return undefined;
    const { clusterId, localId } = server.booted;
    const times = { intervalMs: backupIntervalMs, keep: backupKeep };
    if (backupDir === "") {
      const settings = { ...times, where: { "backup-url": backupUrl }, remedy: BUCKET };
      const bucket = new BackupBucket(backupUrl, clusterId.toString(16));
      return new Backups(bucket, settings, server, clock, logger);
    }
    const settings = { ...times, where: { "backup-dir": backupDir }, remedy: FOLDER };
    const folder = new BackupFolder(backupDir, clusterId, localId, tryToLoad, backupIntervalMs);
    return new Backups(folder, settings, server, clock, logger);
  }

  private constructor(
    private readonly place: Place,
    private readonly settings: BackupSettings,
    private readonly server: Server,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {
    this.figures.intervalMs = settings.intervalMs;
  }

  /** Members with folders of their own take turns. @param members all of the cluster */
  start(members: readonly { readonly id: MemberId }[]): void {
    const before = members.filter(({ id }) => id < this.server.booted.localId).length;
    this.lookIn(before * Math.min(TURN_MS, this.settings.intervalMs / members.length));
  }

  private lookIn(delayMs: number): void {
    this.timer = this.clock.setTimer(delayMs, () => {
      this.running = this.look().finally(() => {
        if (!this.isClosed) this.lookIn(Math.min(LOOK_MS, this.settings.intervalMs));
      });
    });
  }

  /** Breaks off what is being written. */
  async close(): Promise<void> {
    this.isClosed = true;
    if (this.timer !== undefined) this.clock.clearTimer(this.timer);
    this.place.close?.();
    await this.running;
  }

  private async look(): Promise<void> {
    const { intervalMs, keep, where, remedy } = this.settings;
    try {
      await this.noteNewest();
      if (this.clock.wallTime() - this.figures.newestAt < intervalMs) return;
      const name = await this.write();
      if (name === undefined) return;
      const old = (await this.noteNewest()).slice(keep);
      for (const { name: gone } of old) await this.place.delete(gone);
      this.logger.info("saved a backup", {
        ...where,
        name,
        size: this.figures.newestBytes,
        deleted: old.length,
      });
    } catch (error) {
      if (this.isClosed) return;
      this.figures.failures++;
      this.logger.warn("failed to save a backup", {
        ...where,
        error: systemErrorText(error) ?? errorText(error),
        remedy,
      });
    }
  }

  private async write(): Promise<string | undefined> {
    const madeAt = this.clock.wallTime();
    await this.confirmState();
    const view = await this.server.booted.origin.backend.openView();
    try {
      return await this.place.write(await view.exportImage(), madeAt, () => this.isClosed);
    } finally {
      await view.close();
    }
  }

  /** A member that is cut off may have an old state. Its backups would count as the newest ones, and take the place of the others'. */
  private async confirmState(): Promise<void> {
    const { replica } = this.server;
    const refusal = replica.hasLeader ? await confirmed(replica) : ErrNoLeader;
    if (refusal !== undefined) throw new Error(`the state may be old: ${refusal.message}`);
  }

  /** @returns the backups, the newest first, without those from the future, when a clock was ahead: they would hold up the next one. */
  private async noteNewest(): Promise<readonly Backup[]> {
    const latest = this.clock.wallTime() + this.settings.intervalMs; // clocks of members differ a little
    const backups = (await this.place.list()).filter(({ madeAt }) => madeAt < latest);
    const [newest] = backups;
    this.figures.newestAt = newest?.madeAt ?? 0;
    this.figures.newestBytes = newest?.bytes ?? 0;
    return backups;
  }
}
