// Keeps a member without data from forming an empty cluster beside the backups of the one that it has lost.
// --auto-join has its own rule for that, which asks all members (../auto-join).

import { errorText } from "#base";
import { parseMembers } from "#cluster";
import { ConfigError, type EtcdConfig } from "#config";
import { JoinFile } from "../auto-join/join-file.js";
import type { FirstCluster } from "./first-start.js";
import type { BootContext } from "./open-files.js";

/** Resolves to the instructions for a restore, or to undefined if the location has no backups. */
export type FindBackups = (config: EtcdConfig) => Promise<string | undefined>;

const RESPONSE_MS_MAX = 2000;

/** @throws ConfigError if there are backups, or if the location cannot be listed */
export async function rejectBesideBackups(
  parts: BootContext,
  cluster: FirstCluster,
  findBackups: FindBackups,
): Promise<void> {
  const objection = await findBackups(parts.config).then(
    (remedy) =>
      remedy &&
      `its backup location has backups, so it does not start empty. Remedy: if its disk is not mounted, mount it. If the cluster still has a quorum, replace this member. Otherwise ${remedy}`,
    (error: unknown) =>
      `it cannot check whether the cluster has backups: ${errorText(error)}. Remedy: make the backup location available, and let this member list all of it`,
  );
  if (objection === undefined || (await isAwaited(parts, cluster))) return;
  await new JoinFile(parts.disk, parts.config, parts.logger).removeUnused();
  throw new ConfigError(`this member has no data, and ${objection}`);
}

/** Whether the other founders have started without this member. The backups are then those of their cluster. */
async function isAwaited(
  { ask }: BootContext,
  { clusterId, localId, members }: FirstCluster,
): Promise<boolean> {
  const others = members.filter(({ id }) => id !== localId);
  const responses = await Promise.all(others.map(({ peerUrls }) => ask.members(peerUrls, RESPONSE_MS_MAX)));
  return responses.some(
    (response) =>
      response.ok &&
      response.value.clusterId === clusterId &&
      parseMembers(response.value.json)?.find(({ id }) => id === localId)?.clientUrls.length === 0,
  );
}
