// The first start of a member, which creates its WAL. In a new cluster, all members compute the same IDs from
// the same --initial-cluster and --initial-cluster-token. A member that joins a running cluster begins with
// an empty log, and the leader sends it everything, as entries or as a database snapshot.

import { bootstrapContext, clusterIdOf, initialMembers, type Member, parseMembers } from "#cluster";
import { ConfigError, type EtcdConfig, listedMembers } from "#config";
import { type MemberId, messageBytes, serverpb } from "#proto";
import { Wal } from "#storage";
import { rejectionError } from "../lost-data.js";
import type { Questions } from "../peers.js";
import { sha1 } from "../sha1.js";
import { type Beginning, judgeFirstStart } from "../voting/judge-first-start.js";
import { MismatchedFilesError } from "./data-matches-log.js";
import type { BootContext, LocalMember, MemberLog } from "./open-files.js";

/** The cluster that a member without data creates or joins. */
export interface FirstCluster {
  readonly clusterId: bigint;
  readonly localId: MemberId;
  /** All members, including this one. */
  readonly members: readonly Member[];
  /** Whether the cluster is new. If so, every member's log begins with the entries that add the members. */
  readonly isNew: boolean;
}

/** @throws ConfigError */
export function newCluster(config: EtcdConfig): FirstCluster {
  const members = initialMembers(listedMembers(config), config.initialClusterToken, sha1);
  if (!members.ok) throw new ConfigError(members.error);
  const ids = members.value.map(({ id }) => id);
  const local = members.value.find(({ name }) => name === config.name)!;
  return { clusterId: clusterIdOf(ids, sha1), localId: local.id, members: members.value, isNew: true };
}

export async function firstStart(parts: BootContext, cluster: FirstCluster): Promise<LocalMember> {
  const { config, ask } = parts;
  await rejectFormerMember(ask, { name: config.name, peerUrls: config.initialAdvertisePeerUrls }, cluster);
  return createLog(parts, cluster);
}

/** Creates the empty WAL, which gives the data directory its member ID and cluster ID. */
export async function createLog(parts: BootContext, cluster: FirstCluster): Promise<LocalMember> {
  const { disk, dataDir, files, walOptions, logger } = parts;
  const { clusterId, localId } = cluster;
  const metadata = messageBytes(serverpb.MetadataSchema, { NodeID: localId, ClusterID: clusterId });
  const wal = await Wal.create(disk, dataDir.walDirectory, metadata, walOptions);
  files.push(() => wal.close());
  logger.info("starting local member", { "local-member-id": localId, "cluster-id": clusterId });
  return emptyMember(cluster, wal);
}

/** Continues a first start that crashed after creating the WAL, but before writing anything to it. */
export function resumeFirstStart(
  { dataDir }: BootContext,
  cluster: FirstCluster,
  log: MemberLog,
): LocalMember {
  if (cluster.localId === log.localId && cluster.clusterId === log.clusterId)
    return emptyMember(cluster, log.wal);
  throw new MismatchedFilesError(
    `the empty log in ${dataDir.walDirectory} was made for another member or cluster than the flags describe. Remedy: start with the flags of the first attempt, or remove the data directory, which holds nothing yet`,
  );
}

function emptyMember({ clusterId, localId, members, isNew }: FirstCluster, wal: Wal): LocalMember {
  const peers = members.map((member) => ({ id: member.id, context: bootstrapContext(member) }));
  const beginning = isNew ? { peers, learned: [] } : { peers: [], learned: members };
  return { clusterId, localId, wal, contents: undefined, snapshot: undefined, ...beginning };
}

// Before its first start, a member asks the others whether they already know it, which would mean that it has
// lost its data. voting/judge-first-start.ts makes the decision.

/**
 * The timeout is short, because a member that is also starting accepts the connection but responds only
 * later.
 */
const RESPONSE_MS_MAX = 300;

/** @param local as the configuration describes it @throws LostDataError or ConfigError */
export async function rejectFormerMember(
  ask: Pick<Questions, "members">,
  local: Pick<Member, "name" | "peerUrls">,
  cluster: Beginning,
): Promise<void> {
  const others = cluster.members.filter(({ id }) => id !== cluster.localId);
  const responses = await Promise.all(others.map(({ peerUrls }) => ask.members(peerUrls, RESPONSE_MS_MAX)));
  const lists = responses.flatMap((response) => {
    if (!response.ok) return [];
    return [{ clusterId: response.value.clusterId, members: parseMembers(response.value.json) ?? [] }];
  });
  const rejection = judgeFirstStart(cluster, lists);
  if (rejection !== undefined)
    throw rejectionError(rejection, { ...local, ...rejection.former }, rejection.members);
}
