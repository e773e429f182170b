// Warns when a member has bootstrapped an empty cluster although its backup location holds backups. That is how
// machines that were rebuilt with their old flags show. Backups of every cluster ID count, because a restore with
// a new token gives the data an ID that those flags do not.

import type { Logger } from "#base";
import type { Server } from "#server";
import { backupOf } from "./backup-files.js";
import type { BackupStore } from "./store/index.js";

/** The names of backups have this resolution. */
const NAME_STEP_MS = 1000;

/** Call it when the member is ready, before it serves clients. */
export async function warnOfEarlierBackups(
  store: BackupStore,
  server: Server,
  nowMs: number,
  logger: Logger,
): Promise<void> {
  if (server.booted.origin.peers.length === 0) return;
  // A member that starts long after the others also finds the backups of their new cluster.
  const isEmpty = server.state.store.keyCount === 0;
  const beganMs = server.history.current?.createdMs ?? nowMs;
  const ownPrefix = `etcd-${server.booted.clusterId.toString(16)}-`;
  const earlier = (await store.list("", "etcd-"))
    .flatMap(({ name, bytes }) => backupOf(name, bytes) ?? [])
    .filter(({ name, madeAt }) => !name.startsWith(ownPrefix) || (isEmpty && madeAt + NAME_STEP_MS < beganMs))
    .sort((a, b) => b.madeAt - a.madeAt);
  if (earlier.length === 0) return;
  logger.warn("bootstrapped an empty cluster, although the backup location has earlier backups", {
    location: store.location,
    newest: earlier[0].name,
    remedy:
      "if this machine has lost its data, stop this member, move its data directory away, and add it to the surviving cluster or restore a backup. With --auto-join, members do not bootstrap beside backups",
  });
}
