// A member without data that sees backups enters only a cluster that has already served. Any other cluster may
// consist of empty members, or of a restored one that they would outvote, and would replace the lost data.
// --auto-join has its own rule for that, which asks all members (../auto-join).

import { errorText, sleep } from "#base";
import { parseMembers } from "#cluster";
import { ConfigError, type EtcdConfig } from "#config";
import { JoinFile } from "../auto-join/join-file.js";
import { hasPublished } from "../auto-join/report.js";
import type { FirstCluster } from "./first-start.js";
import type { BootContext } from "./open-files.js";

/** Resolves to the instructions for a restore, or to undefined if the location has no backups. */
export type FindBackups = (config: EtcdConfig) => Promise<string | undefined>;

const RESPONSE_MS_MAX = 2000;
/** How long a member waits for a quorum that may be starting together with it, as after a restore. */
const PATIENCE_ELECTION_TIMEOUTS = 30;
const POLL_MS = 1000;

/**
 * Rejects a start while the other members respond, but have not served yet. The caller closes its ports and files
 * before it waits, so to those members and to a restore, a member that waits is one that does not run. It then starts
 * once more, whatever the wait has found, because the member may have been restored meanwhile.
 */
export class EarlyStartError extends ConfigError {
  /** @param awaitOthers resolves when they are no longer starting, or have taken too long */
  constructor(
    message: string,
    readonly awaitOthers: (signal: AbortSignal | undefined) => Promise<void>,
  ) {
    super(message);
  }
}

/**
 * Returns the cluster as the member must enter it. A member that does not start removes its empty database, because
 * a restore needs an empty directory.
 * @throws ConfigError if the cluster has not served, and the location has backups or cannot be listed
 */
export async function admitBesideBackups(
  parts: BootContext,
  find: () => Promise<FirstCluster>,
  findBackups: FindBackups,
): Promise<FirstCluster> {
  try {
    return await admit(parts, await find(), findBackups);
  } catch (error) {
    await new JoinFile(parts.disk, parts.config, parts.logger).removeUnused();
    throw error;
  }
}

async function admit(
  parts: BootContext,
  cluster: FirstCluster,
  findBackups: FindBackups,
): Promise<FirstCluster> {
  // The members of a running cluster respond at once, so a replacement does not depend on the location.
  if (!cluster.isNew && (await progressOf(parts, cluster)) === "served") return cluster;
  const objection = await findBackups(parts.config).then(
    (remedy) =>
      remedy &&
      `its backup location has backups, so it does not start empty. Remedy: if its disk is not mounted, mount it. If a quorum of the other members has data or was restored, start them, and then this member with --initial-cluster-state=existing; if it has served with them before, replace it. Otherwise ${remedy}`,
    (error: unknown) =>
      `it cannot check whether the cluster has backups: ${errorText(error)}. Remedy: make the backup location available, and let this member list all of it`,
  );
  if (objection === undefined) return cluster;
  const progress = await progressOf(parts, cluster);
  // A founder's first entries equal those of a restored log, so the leader would not send it the restored keys.
  if (progress === "served") return { ...cluster, isNew: false };
  const message = `this member has no data, and ${objection}`;
  if (progress === "unavailable") throw new ConfigError(message);
  throw new EarlyStartError(message, (signal) => awaitOthers(parts, cluster, signal));
}

async function awaitOthers(
  parts: BootContext,
  cluster: FirstCluster,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { clock, config, logger } = parts;
  const patienceMs = PATIENCE_ELECTION_TIMEOUTS * config.electionTimeoutMs;
  const deadline = clock.now() + patienceMs;
  logger.warn("waiting for the other members to serve, because this member has no data", {
    timeout: `${patienceMs / 1000}s`,
  });
  do {
    await sleep(clock, POLL_MS);
    signal?.throwIfAborted();
  } while (clock.now() < deadline && (await progressOf(parts, cluster)) === "starting");
  signal?.throwIfAborted();
}

/**
 * Finds out whether the cluster has served without this member, or may be about to. A member publishes its client
 * URLs through the log, which takes a quorum, and a restore clears them.
 */
async function progressOf(
  { ask }: BootContext,
  { clusterId, localId, members, isNew }: FirstCluster,
): Promise<"served" | "starting" | "unavailable"> {
  const others = members.filter(({ id }) => id !== localId);
  const responses = await Promise.all(others.map(({ peerUrls }) => ask.members(peerUrls, RESPONSE_MS_MAX)));
  const lists = responses
    .flatMap((response) => (response.ok && response.value.clusterId === clusterId ? response.value : []))
    .map(({ json }) => parseMembers(json) ?? [])
    // For a member that joins, find-cluster.ts and first-start.ts check its own entry.
    .filter((listed) => !isNew || listed.find(({ id }) => id === localId)?.clientUrls.length === 0);
  if (lists.length === 0) return "unavailable";
  return lists.flat().some(hasPublished) ? "served" : "starting";
}
