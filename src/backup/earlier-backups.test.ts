// Tests when a member warns that it has bootstrapped an empty cluster beside earlier backups.

import { expect, test } from "vitest";
import type { Server } from "#server";
import { MemoryStore } from "../sim/recovery/memory-store.js";
import { warnOfEarlierBackups } from "./earlier-backups.js";
import { MINUTE, nameAt, recordingLogger } from "./testkit.js";

const OTHER = "etcd-cc-19700101T000900Z.db";

interface Start {
  readonly isRestart?: boolean;
  readonly keyCount?: number;
  /** When the history began. Without it, the cluster has no history ID. */
  readonly createdMs?: number;
}

/** The member starts at minute 10. */
async function warningsOf(names: readonly string[], { isRestart, keyCount = 0, createdMs }: Start) {
  const server = {
    booted: { clusterId: 0xcn, origin: { peers: isRestart ? [] : [{}] } },
    state: { store: { keyCount } },
    history: { current: createdMs === undefined ? null : { createdMs } },
  } as unknown as Server;
  const store = new MemoryStore(new Map(names.map((name) => [name, new Uint8Array(1)])));
  const logger = recordingLogger();
  await warnOfEarlierBackups(store, server, 10 * MINUTE, logger);
  return logger.lines;
}

test("the warning names the newest earlier backup, and the remedy", async () => {
  expect(await warningsOf([nameAt(1), nameAt(3), "etcd-d-19700101T000200Z.db"], {})).toEqual([
    {
      level: "warn",
      message: "bootstrapped an empty cluster, although the backup location has earlier backups",
      location: "memory",
      newest: nameAt(3),
      remedy:
        "if this machine has lost its data, stop this member, move its data directory away, and add it to the surviving cluster or restore a backup. With --auto-join, members do not bootstrap beside backups",
    },
  ]);
});

// biome-ignore format: a table, one case a line
test.each<[string, string, Start, number]>([
  ["a restart does not warn", OTHER, { isRestart: true }, 0],
  ["a backup of another cluster ID counts, whatever its time and the number of keys", OTHER, { keyCount: 1, createdMs: 0 }, 1],
  ["a backup of the own ID does not count if the cluster has keys", nameAt(1), { keyCount: 1 }, 0],
  ["a backup of the own ID counts if it is over a second older than the history", nameAt(1), { createdMs: MINUTE + 1001 }, 1],
  ["a backup from the second in which the history began may be the new cluster's", nameAt(1), { createdMs: MINUTE + 1000 }, 0],
  ["a file that is no backup does not count", "etcd-notes.txt", {}, 0],
])("%s", async (_, name, start, count) => {
  expect(await warningsOf([name], start)).toHaveLength(count);
});
