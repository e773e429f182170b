// The metrics of scheduled and continuous backups. A member without backups reports them as 0.

import type { Metrics } from "#server";
import type { Backups } from "./backups.js";

/** @param backups undefined if the member saves no backups */
export function registerBackups(metrics: Metrics, backups: Backups | undefined): void {
  const read = (figure: keyof Backups["figures"]) => () => backups?.figures[figure] ?? 0;
  const inSeconds = (figure: keyof Backups["figures"]) => () => read(figure)() / 1000;
  // biome-ignore format: a table, one metric a line
  metrics.add({
    gauges: [
      ["etcd_backup_last_success_timestamp_seconds", "When the state in the newest backup was current, or 0 if there is no backup.", inSeconds("newestAt")],
      ["etcd_backup_oldest_timestamp_seconds", "The time of the oldest backup with this history ID, or 0 if there is none or the location cannot be listed.", () => (backups?.restorable?.fromMs ?? 0) / 1000],
      ["etcd_backup_restorable_timestamp_seconds", "The latest time that the backups and the archive can restore, or 0 if that is unknown.", () => (backups?.restorable?.toMs ?? 0) / 1000],
      ["etcd_backup_last_size_bytes", "Size of the newest backup.", read("newestBytes")],
      ["etcd_backup_interval_seconds", "The value of --backup-interval, or 0 if this member saves no backups.", inSeconds("intervalMs")],
      ["etcd_backup_unmanaged", "Backups and archives that are never deleted, because they are not provably this cluster's. Those of a running cluster with another ID do not count.", read("unmanaged")],
    ],
    counters: [["etcd_backup_failures_total", "Backups that this member could not save.", read("failures")]],
  });
  const archiver = backups?.archiver;
  // biome-ignore format: a table, one metric a line
  metrics.add({
    gauges: [
      ["etcd_backup_archive_lag_seconds", "Age of the oldest write that this member has not seen in the archive of --backup-continuous.", () => (archiver?.lagMs ?? 0) / 1000],
      ["etcd_backup_archive_complete_timestamp_seconds", "The time up to which the archive is complete, or 0 if there is none.", () => (archiver?.completeMs ?? 0) / 1000],
    ],
    counters: [
      ["etcd_backup_archive_failures_total", "Attempts of this member to list or extend the archive that failed.", () => archiver?.counts.failures ?? 0],
      ["etcd_backup_archive_gaps_total", "Gaps in the archive after which this member began a new archive directory.", () => archiver?.counts.gaps ?? 0],
    ],
  });
}
