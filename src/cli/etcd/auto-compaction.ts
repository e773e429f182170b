// Interprets --auto-compaction-retention, whose unit depends on --auto-compaction-mode. A plain number means
// hours in the mode `periodic`, and revisions in the mode `revision`. As in etcd, a duration in the mode
// `revision` is converted to nanoseconds, which are then used as a number of revisions.

import { parseDuration } from "#base";
import { type AutoCompactionMode, ConfigError, type EtcdConfig } from "#embed";
import { parsed } from "../flags/index.js";

const HOUR_MS = 3_600_000;

/** @throws ConfigError */
export function applyAutoCompaction(config: EtcdConfig, mode: string, retention: string): void {
  config.autoCompactionMode = mode as AutoCompactionMode;
  if (/^\+?\d+$/.test(retention)) {
    config.autoCompactionRetention = Number(retention) * (mode === "periodic" ? HOUR_MS : 1);
    return;
  }
  const rejection = (reason: string) => new ConfigError(`error parsing CompactionRetention: ${reason}`);
  const ns = parsed(retention, parseDuration, rejection);
  config.autoCompactionRetention = Math.max(0, mode === "periodic" ? ns / 1e6 : ns);
}
