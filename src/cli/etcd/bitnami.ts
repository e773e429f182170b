// Stops a member from starting empty and unprotected when it replaces Bitnami's etcd image. That image's
// scripts keep the data in /bitnami/etcd/data, and turn ETCD_ROOT_PASSWORD into a root user with
// authentication enabled. A deployment that only swaps the image gets neither, and would serve an empty store
// without a password. A member that already has its data is never affected.

import { dataDirOf, type EtcdConfig, walDirOf } from "#embed";

const VOLUME = "/bitnami/etcd";

/**
 * Returns why the member must not start, or undefined if it may.
 * @param exists tests whether a path exists
 */
export function bitnamiProblem(
  config: EtcdConfig,
  env: Readonly<Record<string, string | undefined>>,
  exists: (path: string) => boolean,
): string | undefined {
  const dataDir = dataDirOf(config);
  if (exists(walDirOf(config))) return undefined;
  if (config.dataDir === "" && exists(VOLUME))
    return `${VOLUME} is the volume of Bitnami's image, but this member would start an empty store in ${dataDir}. Remedy: set ETCD_DATA_DIR=${VOLUME}/data`;
  const nested = `${dataDir}/data`;
  if (exists(`${nested}/member/wal`))
    return `${nested} contains a member, as on a volume of Bitnami's image, but this one would start an empty store in ${dataDir}. Remedy: set ETCD_DATA_DIR=${nested}`;
  if ((env["ETCD_ROOT_PASSWORD"] ?? "") !== "" && config.initialClusterState !== "existing")
    return 'ETCD_ROOT_PASSWORD works only in Bitnami\'s image, so this new cluster would accept clients without a password. Remedy: set ETCD_DATA_DIR to the existing data, which keeps its users; or unset the variable, and run "etcdctl user add root" and "etcdctl auth enable" after the start';
  return undefined;
}
