// Implements `etcdutl defrag`. It rewrites the database of a stopped member without its free pages, which
// returns their space to the file system.

import { statSync } from "node:fs";
import type { Logger } from "#base";
import { NodeDisk, openDatabaseFile, rewriteDatabase } from "#storage";
import { type OfflineOptions, withDataDir } from "./locked-data-dir.js";

export function defragmentDataDir(dataDir: string, options: OfflineOptions, logger: Logger): Promise<void> {
  return withDataDir(dataDir, options, logger, async (path) => {
    const before = statSync(path).size;
    logger.info("defragmenting", { path, "current-db-size-bytes": before });
    const source = openDatabaseFile(path);
    try {
      await rewriteDatabase(new NodeDisk(), source.records(), path);
    } finally {
      source.close();
    }
    const after = statSync(path).size;
    logger.info("finished defragmenting directory", {
      path,
      "current-db-size-bytes-diff": after - before,
      "current-db-size-bytes": after,
    });
  });
}
