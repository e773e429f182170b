import { expect, test } from "vitest";
import { defaultConfig, type EtcdConfig } from "#embed";
import { bitnamiProblem, passwordWarning } from "./bitnami.js";

const PASSWORD = { ETCD_ROOT_PASSWORD: "secret" };
const BITNAMI = "/bitnami/etcd/data/member/wal";

function problemOf(config: Partial<EtcdConfig>, env: Record<string, string>, wal = ""): string | undefined {
  return bitnamiProblem({ ...defaultConfig(), ...config }, env, (path) => `${wal}/`.startsWith(`${path}/`));
}

test("a member that would ignore the data on Bitnami's volume says which setting is needed", () => {
  expect(problemOf({}, {}, BITNAMI)).toContain("set ETCD_DATA_DIR=/bitnami/etcd/data");
  expect(problemOf({ dataDir: "/bitnami/etcd" }, {}, BITNAMI)).toContain("ETCD_DATA_DIR=/bitnami/etcd/data");
});

test("a new cluster that replaces Bitnami's image does not start without the password that it was given", () => {
  const problems = [
    problemOf({ dataDir: "/bitnami/etcd/data" }, PASSWORD),
    problemOf({ dataDir: "/data" }, PASSWORD, "/bitnami/etcd"),
    problemOf({}, { ...PASSWORD, BITNAMI_DEBUG: "false" }),
    problemOf({}, { ETCD_ROOT_PASSWORD_FILE: "/run/secrets/password" }),
  ];
  for (const problem of problems) expect(problem).toContain("etcdctl auth enable");
});

test("ETCD_ROOT_PASSWORD alone causes only a warning, and only at the first start", () => {
  expect(problemOf({}, PASSWORD)).toBeUndefined();
  expect(passwordWarning(defaultConfig(), PASSWORD, () => false)).toContain("without a password");
  expect(passwordWarning(defaultConfig(), PASSWORD, () => true)).toBeUndefined();
});

test("a member starts if it has data, joins a cluster, or has nothing of Bitnami's", () => {
  expect(problemOf({ dataDir: "/bitnami/etcd/data" }, PASSWORD, BITNAMI)).toBeUndefined();
  expect(problemOf({}, PASSWORD, "default.etcd/member/wal")).toBeUndefined();
  expect(problemOf({ initialClusterState: "existing" }, PASSWORD)).toBeUndefined();
  expect(problemOf({}, { ETCD_ROOT_PASSWORD: "" })).toBeUndefined();
});
