// Checks `{ memory: true }` in combination with a data directory, which such a server neither reads nor
// writes.

import { existsSync } from "node:fs";
import type { Logger } from "#base";
import { ConfigError, dataDirOf, type EtcdConfig } from "#config";

/** @throws ConfigError if the configured data directory holds data, which an in-memory server would ignore */
export function checkMemoryOption(config: EtcdConfig, logger: Logger): void {
  if (config.dataDir === "") return;
  if (existsSync(`${dataDirOf(config)}/member`)) {
    throw new ConfigError(
      `dataDir ${config.dataDir} holds data, and a server with { memory: true } would start empty: leave out ` +
        "{ memory: true } to open it, or dataDir to start empty",
    );
  }
  logger.warn("keeping everything in memory; nothing is written to the data directory", {
    "data-dir": config.dataDir,
  });
}
