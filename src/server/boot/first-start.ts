// The first start of a member. In a new cluster all members compute the same ids from the same --initial-cluster and
// --initial-cluster-token. In a running one the log begins empty, and the leader sends everything, as entries or as a database image.

import { bootstrapContext, clusterIdOf, initialMembers, type Member, parseMembers } from "#cluster";
import { ConfigError, type EtcdConfig, listedMembers } from "#config";
import { type MemberId, messageBytes, serverpb } from "#proto";
import { Wal } from "#storage";
import { refusalError } from "../lost-data.js";
import type { Questions } from "../peers.js";
import { sha1 } from "../sha1.js";
import { type Beginning, judgeFirstStart } from "../voting/judge-first-start.js";
import { MismatchedFilesError } from "./data-matches-log.js";
import type { BootContext, LocalMember } from "./open-files.js";
import type { MemberLog } from "./restart.js";

/** The cluster that a member without data begins in. */
export interface FirstCluster {
  readonly clusterId: bigint;
  readonly localId: MemberId;
  /** All members, this one too. */
  readonly members: readonly Member[];
  /** The log of every member of a new cluster begins with their additions. */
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
  const { config, disk, dataDir, files, walOptions, logger, ask } = parts;
  const { clusterId, localId } = cluster;
  await refuseFormerMember(ask, { name: config.name, peerUrls: config.initialAdvertisePeerUrls }, cluster);
  const metadata = messageBytes(serverpb.MetadataSchema, { NodeID: localId, ClusterID: clusterId });
  const wal = await Wal.create(disk, dataDir.walDirectory, metadata, walOptions);
  files.push(() => wal.close());
  logger.info("starting local member", { "local-member-id": localId, "cluster-id": clusterId });
  return emptyMember(cluster, wal);
}

/** The first start crashed before anything was logged: it is still the first start. */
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

// Before the first start of a member: asks the others whether they know it. voting/judge-first-start.ts decides.

/** A member that starts itself takes the connection, but answers later. */
const ANSWER_MS_MAX = 300;

/** @param local as the configuration describes it @throws LostDataError or ConfigError */
export async function refuseFormerMember(
  ask: Pick<Questions, "members">,
  local: Pick<Member, "name" | "peerUrls">,
  cluster: Beginning,
): Promise<void> {
  const others = cluster.members.filter(({ id }) => id !== cluster.localId);
  const answers = await Promise.all(others.map(({ peerUrls }) => ask.members(peerUrls, ANSWER_MS_MAX)));
  const lists = answers.flatMap((answer) => {
    if (!answer.ok) return [];
    return [{ clusterId: answer.value.clusterId, members: parseMembers(answer.value.json) ?? [] }];
  });
  const refusal = judgeFirstStart(cluster, lists);
  if (refusal !== undefined) throw refusalError(refusal, { ...local, ...refusal.former }, refusal.members);
}
