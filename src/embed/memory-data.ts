// Handles `{ memory: true }` in combination with a data directory. In the first release, an in-memory server
// wrote a journal there (`snap/db.journal`) and read it back at the next start. Today it writes nothing. So
// that no data is lost, a server that runs on disk converts such a journal into its database.

import { existsSync } from "node:fs";
import type { Logger } from "#base";
import { ConfigError, dataDirOf, type EtcdConfig } from "#config";
import { databasePaths, NodeDisk, readMemoryJournal, rewriteDatabase } from "#storage";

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

/** Converts the journal of an in-memory server of the first release into a database, if there is one. */
export async function takeOverJournal(snapDirectory: string, logger: Logger): Promise<void> {
  const journal = `${snapDirectory}/db.journal`;
  if (!existsSync(journal)) return;
  const disk = new NodeDisk();
  await rewriteDatabase(disk, readMemoryJournal(journal), databasePaths(snapDirectory).bbolt);
  await disk.remove(journal);
  await disk.syncDirectory(snapDirectory);
  logger.info("took over the journal of a server that ran in memory", { path: journal });
}
