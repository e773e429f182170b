// Stops a member from starting empty and unprotected when it replaces Bitnami's etcd image. That image's
// scripts keep the data in /bitnami/etcd/data, and turn ETCD_ROOT_PASSWORD into a root user with
// authentication enabled. A deployment that only swaps the image gets neither, and would serve an empty store
// without a password. A member that already has its data is never affected.

import { existsSync, readdirSync } from "node:fs";
import { errorCode } from "#base";
import { dataDirOf, type EtcdConfig, walDirOf } from "#embed";

const VOLUME = "/bitnami/etcd";
/** Variables that only Bitnami's image and chart define. Setup scripts for any etcd use ETCD_ROOT_PASSWORD. */
const OWN_VARIABLE =
  /^(BITNAMI_.*|ALLOW_NONE_AUTHENTICATION|ETCD_(ROOT_PASSWORD_FILE|ON_K8S|START_FROM_SNAPSHOT|DISASTER_RECOVERY))$/;
const ENABLE_AUTH = 'run "etcdctl user add root" and "etcdctl auth enable" after the start';

type Environment = Readonly<Record<string, string | undefined>>;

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

/** Returns why the member must not start, or undefined if it may. */
export function bitnamiProblem(
  config: EtcdConfig,
  env: Environment,
  { exists, hasWal } = NODE_FILES,
): string | undefined {
  const dataDir = dataDirOf(config);
  if (hasWal(walDirOf(config))) return undefined;
  if (config.dataDir === "" && exists(VOLUME))
    return `${VOLUME} is the volume of Bitnami's image, but this member would start an empty store in ${dataDir}. Remedy: set ETCD_DATA_DIR=${VOLUME}/data`;
  const nested = `${dataDir}/data`;
  if (exists(`${nested}/member/wal`))
    return `${nested} contains a member, as on a volume of Bitnami's image, but this one would start an empty store in ${dataDir}. Remedy: set ETCD_DATA_DIR=${nested}`;
  const variable = ignoredPassword(config, env, hasWal);
  const isBitnami =
    exists(VOLUME) ||
    dataDir.startsWith(VOLUME) ||
    Object.entries(env).some(([name, value]) => OWN_VARIABLE.test(name) && value);
  if (variable === undefined || !isBitnami) return undefined;
  return `${variable} works only in Bitnami's image, so this new cluster would accept clients without a password. Remedy: set ETCD_DATA_DIR to the existing data, which keeps its users; or unset the variable, and ${ENABLE_AUTH}`;
}

/** Returns a warning for a member that may start, but creates a cluster without the password that it was given. */
export function passwordWarning(
  config: EtcdConfig,
  env: Environment,
  { hasWal } = NODE_FILES,
): string | undefined {
  const variable = ignoredPassword(config, env, hasWal);
  return (
    variable &&
    `${variable} has no effect, so this new cluster accepts clients without a password: ${ENABLE_AUTH}`
  );
}

/** The variable that holds a root password, if this member is about to create a cluster. */
function ignoredPassword(config: EtcdConfig, env: Environment, hasWal: Files["hasWal"]): string | undefined {
  if (config.initialClusterState === "existing" || hasWal(walDirOf(config))) return undefined;
  return ["ETCD_ROOT_PASSWORD_FILE", "ETCD_ROOT_PASSWORD"].find((name) => env[name]);
}
