// Tests that a deployment is recognized, and that its remedies name no procedure that fails there.

import { describe, expect, test } from "vitest";
import { CAUSES, type CauseName } from "../causes.js";
import type { MemberFacts } from "../facts.js";
import { diagnose } from "../findings.js";
import { type Changes, cluster, LEADERLESS, member, missing, silent } from "../testkit.js";
import { adviceFor } from "./advice.js";
import { type Deployment, deploymentOf, ownDeployment } from "./deployment.js";

const POD = "https://db-etcd-0.db-etcd-headless.prod.svc.cluster.local:2379";
const reports = (kind: Deployment): Changes => ({ [`etcd_server_deployment{kind="${kind}"}`]: 1 });

test.each<[Deployment, boolean, string, boolean]>([
  ["helm", true, POD, false],
  ["manual", false, POD, false],
  ["auto-join", true, "http://etcd-0.etcd.prod.svc:2380", false],
  ["setup", true, "https://10.0.0.1:2380", true],
  ["setup", false, "https://10.1.0.1:2380", true],
])("a member reports %s with auto-join %s at %s", (kind, usesAutoJoin, url, isInstalledBySetup) => {
  expect(ownDeployment({ usesAutoJoin, peerUrls: [url], isInstalledBySetup })).toBe(kind);
});

test.each<[string, Deployment, MemberFacts[]]>([
  ["members that report nothing", "manual", [member(1)]],
  [
    "a standby beside voters with auto-join",
    "auto-join",
    [member(1, reports("manual")), member(2, reports("auto-join"))],
  ],
  ["a pod that does not respond", "helm", [{ ...silent(1), endpoint: POD }]],
  ["a pod of 0.8.0 behind a forwarded port", "helm", [member(1, {}, { peerUrls: [POD] })]],
  ["a pod of another chart", "manual", [member(1, reports("manual"), { endpoint: POD })]],
  [
    "a pod of the Go etcd",
    "manual",
    [member(1, { 'etcd_server_go_version{server_go_version="go1.25"}': 1 }, { endpoint: POD })],
  ],
])("%s: the deployment is %s", (_, kind, members) => {
  expect(deploymentOf(cluster(...members))).toBe(kind);
});

test.each<[Deployment, RegExp, string]>([
  ["helm", /m1 has 9000.* --set survivor=POD/, "docs/helm-recovery.md#lost-quorum"],
  [
    "setup",
    /etcdutl recover --config-file \/etc\/default\/etcd.*etcdutl apply/,
    "docs/recovery.md#lost-quorum",
  ],
  ["manual", /etcdutl recover --config-file SETTINGS/, "docs/recovery.md#lost-quorum"],
])("a lost quorum has the procedure of the deployment %s", (kind, remedy, guide) => {
  const survivor = member(1, { ...reports(kind), ...LEADERLESS, ...missing(2, 3) });
  expect(diagnose(cluster(survivor, silent(2), silent(3)))).toMatchObject([
    { alert: "EtcdNoQuorum", remedy: expect.stringMatching(remedy), guide },
  ]);
});

const BY_HAND = /member (remove|add)|--initial-cluster-state|add it again/;
const ON_A_MACHINE = /etcdutl |systemctl|systemd|timedatectl|overwrite the file|--wal-dir|--initial-cluster/;

describe.each<[Deployment, RegExp[]]>([
  ["auto-join", [BY_HAND]],
  ["setup", [BY_HAND, /overwrite the file|replace the wrong file|--initial-cluster/]],
  ["helm", [BY_HAND, ON_A_MACHINE]],
])("the remedies for %s", (kind, unfit) => {
  const anyParams = new Proxy({}, { get: () => "X" }) as never;
  const remedies = (Object.keys(CAUSES) as CauseName[]).map(
    (name) => adviceFor(name, anyParams, kind).remedy,
  );

  test.each(unfit)("never say %s", (pattern) => {
    expect(remedies.filter((remedy) => pattern.test(remedy))).toEqual([]);
  });
});

test.each<[Deployment, string]>([
  [
    "helm",
    "--reuse-values --set env.ETCD_AUTO_COMPACTION_MODE=periodic,env.ETCD_AUTO_COMPACTION_RETENTION=5m",
  ],
  ["setup", "etcdutl setup --env ETCD_AUTO_COMPACTION_MODE=periodic --env ETCD_AUTO_COMPACTION_RETENTION=5m"],
])("a remedy says how %s changes a setting", (kind, text) => {
  expect(adviceFor("EtcdPrefixQuotasUncompacted", {}, kind).remedy).toContain(text);
});
