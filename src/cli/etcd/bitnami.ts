// Stops a member from starting empty and unprotected when it replaces Bitnami's etcd image. That image's
// scripts keep the data in /bitnami/etcd/data, and turn ETCD_ROOT_PASSWORD into a root user with
// authentication enabled. A deployment that only swaps the image gets neither, and would serve an empty store
// without a password. A member that already has its data is never affected.

import { existsSync, readdirSync } from "node:fs";
import { errorCode } from "#base";
import { dataDirOf, type EtcdConfig, walDirOf } from "#embed";
import type { Environment } from "../flags/index.js";

const VOLUME = "/bitnami/etcd";
/** Variables that only Bitnami's image and chart define. Setup scripts for any etcd use ETCD_ROOT_PASSWORD. */
const OWN_VARIABLE =
  /^(BITNAMI_.*|ALLOW_NONE_AUTHENTICATION|ETCD_(ROOT_PASSWORD_FILE|ON_K8S|START_FROM_SNAPSHOT|DISASTER_RECOVERY))$/;
const ENABLE_AUTH = 'run "etcdctl user add root" and "etcdctl auth enable" after the start';

export interface Files {
  readonly exists: (path: string) => boolean;
  /** Whether a directory has WAL segments. It may exist without any, as a new volume does. */
  readonly hasWal: (directory: string) => boolean;
}

const NODE_FILES: Files = {
  exists: existsSync,
  hasWal(directory) {
    try {
      return readdirSync(directory).some((name) => name.endsWith(".wal"));
    } catch (error) {
      // The start fails on a directory that cannot be read, and reports why.
      return errorCode(error) !== "ENOENT";
    }
  },
};

/** Why the member must not start, or the settings with which it may. */
export type Verdict = { readonly error: string } | { readonly config: EtcdConfig; readonly warning?: string };

export function checkBitnami(config: EtcdConfig, env: Environment, { exists, hasWal } = NODE_FILES): Verdict {
  if (hasWal(walDirOf(config))) return { config };
  const dataDir = dataDirOf(config);
  const error = overlookedData(config, exists);
  if (error !== undefined) return { error };
  const variable = ["ETCD_ROOT_PASSWORD_FILE", "ETCD_ROOT_PASSWORD"].find((name) => env[name]);
  if (variable === undefined || config.initialClusterState === "existing") return { config };
  const isBitnami =
    exists(VOLUME) ||
    dataDir.startsWith(VOLUME) ||
    Object.entries(env).some(([name, value]) => OWN_VARIABLE.test(name) && value);
  if (!isBitnami) {
    const warning = `${variable} has no effect, so a new cluster accepts clients without a password: ${ENABLE_AUTH}`;
    return { config, warning };
  }
  const problem = `${variable} works only in Bitnami's image, so a new cluster would accept clients without a password`;
  const remedy = `Remedy: set ETCD_DATA_DIR to the existing data, which keeps its users; or unset the variable, and ${ENABLE_AUTH}`;
  if (!config.autoJoin) return { error: `${problem}. ${remedy}` };
  const warning = `${problem}. This member may join a cluster, but creates none, as with --initial-cluster-state=existing. ${remedy}`;
  return { config: { ...config, initialClusterState: "existing" }, warning };
}

/** Returns an error if a member without data would not see that of Bitnami's image. */
function overlookedData(config: EtcdConfig, exists: Files["exists"]): string | undefined {
  const dataDir = dataDirOf(config);
  if (config.dataDir === "" && exists(VOLUME))
    return `${VOLUME} is the volume of Bitnami's image, but this member would start an empty store in ${dataDir}. Remedy: set ETCD_DATA_DIR=${VOLUME}/data`;
  const nested = `${dataDir}/data`;
  if (!exists(`${nested}/member/wal`)) return undefined;
  return `${nested} contains a member, as on a volume of Bitnami's image, but this one would start an empty store in ${dataDir}. Remedy: set ETCD_DATA_DIR=${nested}`;
}
