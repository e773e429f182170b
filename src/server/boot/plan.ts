// Decides how a member starts; nothing else does:
//
//   no log, or an empty one    first-start.ts     a new cluster, as the configuration or discovery describes it
//                              find-cluster.ts    a running cluster that has added this member (--initial-cluster-state=existing)
//   a log                      restart.ts         uses log and database; the configuration of a new cluster is ignored
//                              force-new.ts       the same, but as a cluster of one (--force-new-cluster)

import type { EtcdConfig } from "#config";
import { checkNoDataWithoutLog } from "./data-matches-log.js";
import { findCluster } from "./find-cluster.js";
import { type FirstCluster, firstStart, newCluster, resumeFirstStart } from "./first-start.js";
import { forceNewCluster } from "./force-new.js";
import { checkInitialCluster } from "./initial-cluster.js";
import type { BootContext, LocalMember } from "./open-files.js";
import { isEmpty, openLog, restart } from "./restart.js";

/** Where a member without data learns of its cluster. */
export interface ClusterSources {
  /** Finds the members of a new cluster if the configuration does not list them. Resolves to the configuration with them. */
  readonly discover?: (config: EtcdConfig) => Promise<EtcdConfig>;
  /** Gives the cluster without a question to other members: for simulations. */
  readonly firstCluster?: () => Promise<FirstCluster>;
}

export async function openOrCreateLog(parts: BootContext, sources: ClusterSources): Promise<LocalMember> {
  const { config, dataDir, backend } = parts;
  const log = dataDir.hasWal ? await openLog(parts) : undefined;
  if (log === undefined || isEmpty(log)) {
    checkNoDataWithoutLog(backend, dataDir, config.name);
    const cluster = await clusterOf(parts, sources);
    return log === undefined ? firstStart(parts, cluster) : resumeFirstStart(parts, cluster, log);
  }
  const restarted = await restart(parts, log);
  return config.forceNewCluster ? forceNewCluster(parts, restarted) : restarted;
}

async function clusterOf(parts: BootContext, sources: ClusterSources): Promise<FirstCluster> {
  const { discover = async (config) => config, firstCluster } = sources;
  if (firstCluster !== undefined) return firstCluster();
  const config = await discover(parts.config);
  await checkInitialCluster(config, parts.logger);
  return config.initialClusterState === "existing" ? findCluster(config, parts.ask) : newCluster(config);
}
