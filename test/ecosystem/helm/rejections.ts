// What the chart keeps, and what it rejects before anything has changed. These checks read objects from the API
// server, but need no member, so the pods are never scheduled.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { eventually } from "../../support/eventually.js";
import { GATEWAY } from "../kubernetes/network.js";
import { type Cluster, RECORD, Release, UPGRADE } from "./release.js";
import { checkOutChart } from "./upgrades.js";

/** Release 0.11.0, whose chart has the record in its manifest. */
const CHART_WITH_RECORD = "cf034112";
const NO_IMAGE = "registry.example/missing/etcd:1";
const PLAIN = `image=${NO_IMAGE},tls.client.source=none,tls.peer.source=none,auth.allowAnonymous=true`;
const NO_NODE = "no=node";
const OBJECTS = "kubectl get statefulset,service,networkpolicy -o jsonpath='{.items[*].spec}'";

export async function rejections(cluster: Cluster): Promise<void> {
  await changedNames(cluster);
  console.log(
    "ok        names and sizes that cannot change are rejected, and certificates follow the others",
  );
  await customizedAdoption(cluster);
  console.log(
    "ok        an adoption keeps the selector, the NodePort, the NetworkPolicy, the snapshots and the settings",
  );
  await impossibleAdoptions(cluster);
  console.log("ok        an adoption is rejected if the members would not start, or be cut off");
  await keptClass(cluster);
  console.log("ok        a new release takes a global StorageClass, and an installed one keeps its own");
  await keptRecord(cluster);
  await unprunedRecord(cluster);
  await recordOfEarlierChart(cluster);
  console.log("ok        the record that a cluster exists outlasts every way of applying the chart");
  await renderedJobs(cluster);
  console.log("ok        the Jobs of an upgrade fit the running pods, and a restore has one ID");
}

async function renderedJobs(cluster: Cluster): Promise<void> {
  const release = new Release(cluster, "jobs", "etcd");
  await release.createNamespace(NO_NODE);
  const install = `helm install etcd contrib/helm/etcd --set ${PLAIN},backup.claimName=backups`;
  const password = "auth.rootPassword.secretName=p";
  const jobOf = async (name: string, values: string): Promise<string> => {
    const { hooks } = JSON.parse(await release.run(`${UPGRADE} --set ${values} --dry-run=server -o json`));
    return hooks.find((hook: { name: string }) => hook.name.startsWith(`etcd-${name}-`))?.manifest ?? "";
  };
  await release.run(`${install}; kubectl create secret generic present`);
  for (const [name, values, expected] of [
    ["check", "priorityClassName=new", /^(?!.*priorityClassName).*rollout/s],
    ["check", "image=next,imagePullSecrets={new}", /^(?!.*imagePullSecrets).*image: "registry/s],
    ["check", "image=next,imagePullSecrets={present}", /"present".*image: "next"/s],
    ["check", "image=next", /hasReadyPod\\":false,\\"isSettled\\":false,\\"last\\":2/],
    ["auth", password, /auth, enable/],
  ] as const)
    assert.match(await jobOf(name, values), expected, values);
  await release.run(`${UPGRADE} --set ${password},retiringPods=1,priorityClassName=system-cluster-critical`);
  assert.equal(await jobOf("auth", "image=next"), "", "a changed password would fail the upgrade");
  assert.match(await jobOf("check", "retiringPods=0"), /priorityClassName.*last\\":3/s);

  const restore = "--set backup.restore=a.db >&2; kubectl get secret etcd-recovery -o jsonpath={.data.id}";
  const id = await release.run(`kubectl delete statefulset etcd >&2; ${UPGRADE} ${restore}`);
  assert.equal(await release.run(`helm uninstall etcd >&2; ${install} ${restore}`), id);
  await release.uninstall();
}

async function keptClass(cluster: Cluster): Promise<void> {
  const release = new Release(cluster, "class", "etcd");
  await release.createNamespace(NO_NODE);
  const claim = "kubectl get statefulset etcd -o jsonpath={.spec.volumeClaimTemplates[0].spec}";
  for (const [values, kept] of [
    ["replicas=1", undefined],
    ["global.defaultStorageClass=fast", "fast"],
    ["storage.className=-", ""],
  ]) {
    await release.run(`helm install etcd contrib/helm/etcd --set ${PLAIN},${values}`);
    // A restore and a growth of the volumes delete the StatefulSet.
    for (const before of ["", "kubectl delete statefulset etcd >&2;"]) {
      const spec = await release.run(`${before} ${UPGRADE} --set global.storageClass=other >&2; ${claim}`);
      assert.equal(JSON.parse(spec).storageClassName, kept, `${values} ${before}`);
    }
    const none = `${UPGRADE} --set storage.className=-`;
    await (kept === "" ? release.run(none) : release.rejects(none, /cannot change its StorageClass/));
    await release.run("helm uninstall etcd");
  }
}

/** No pod is scheduled, so this script sets the readiness of one. */
function reportReady(status: "True" | "False"): string {
  const patch = JSON.stringify({ status: { phase: "Running", conditions: [{ type: "Ready", status }] } });
  return `kubectl wait --for=create pod/etcd-0
    kubectl patch pod etcd-0 --subresource status --type merge -p '${patch}'`;
}

/** A script that runs the command of the Job etcd-formed, with that Job's account and variables. */
function formedJob({ controlPlane, root }: Cluster): string {
  return `mkdir -p api; cp ${controlPlane.home}/ca.crt api; printf %s $(kubectl create token etcd-formed) >api/token
    variables=$(kubectl get jobs -l app.kubernetes.io/component=formed -o jsonpath='{range ..env[*]}{.name}={.value} {end}')
    env $variables KUBERNETES_SERVICE_HOST=${GATEWAY} KUBERNETES_SERVICE_PORT=6443 timeout 30 \\
      ${root}/bin/etcdctl check formed api $NAMESPACE etcd etcd-formed`;
}

async function keptRecord(cluster: Cluster): Promise<void> {
  const release = new Release(cluster, "record", "etcd");
  await release.createNamespace(NO_NODE);
  const chart = `etcd contrib/helm/etcd -n record --set ${PLAIN},replicas=1`;
  const job = formedJob(cluster);
  const [rendered, replace] = [`helm template ${chart} | kubectl`, "--force-replace --server-side=false"];

  await release.run(`helm install ${chart} --server-side=false; ${UPGRADE} ${replace}`);
  await release.rejects(`command ${UPGRADE} --timeout 1s`, /post-upgrade hooks failed.*etcd-await/s);
  assert.equal(await release.run(RECORD), "", "the cluster could never form");
  await release.run(reportReady("True"));
  await release.run(job);
  await release.run(reportReady("False"));
  for (const command of [
    UPGRADE,
    `${UPGRADE} ${replace}`,
    "helm rollback etcd 1",
    // The hook of that rollback must not wait for a ready pod.
    job,
    `helm rollback etcd 1 ${replace}`,
    `kubectl delete statefulset etcd; ${UPGRADE}`,
    // Velero restores an object without its owners.
    `kubectl patch secret etcd-formed --type merge -p '{"metadata": {"ownerReferences": null}}'; ${UPGRADE}; ${job}`,
    `${rendered} apply -f -`,
    `${rendered} apply --server-side --force-conflicts -f -`,
    `${rendered} replace -f -`,
  ])
    assert.equal(
      await release.run(`{ ${command}; } >&2; ${RECORD}`),
      "existing",
      `${command} has erased the record`,
    );
  await release.rejects(`command ${rendered} replace -f -`, /"etcd-formed" is invalid.*immutable/);
  assert.match(await release.run("kubectl get secrets -l app.kubernetes.io/instance=etcd"), /etcd-formed/);
  await release.run("helm uninstall etcd");
  await eventually("the record's deletion", async () => assert.equal(await release.run(RECORD), ""));
}

/** Users choose the chart and the image separately, and a revert in git is an upgrade to the earlier chart. */
async function recordOfEarlierChart(cluster: Cluster): Promise<void> {
  const release = new Release(cluster, "earlier", "etcd");
  await release.createNamespace(NO_NODE);
  const earlier = await checkOutChart(cluster, release, CHART_WITH_RECORD);
  const values = `--set ${PLAIN},replicas=1 --server-side=false`;
  const form = `${reportReady("True")}; ${formedJob(cluster)}; ${reportReady("False")}`;
  const check = async (command: string): Promise<void> =>
    assert.equal(await release.run(`{ ${command}; } >&2; ${RECORD}`), "existing", command);

  await check(`helm install etcd ${earlier} ${values}; ${form}`);
  await check(`helm upgrade etcd ${earlier} ${values} --force-replace`);
  await check(`${UPGRADE} --force-replace`);
  await release.run("helm uninstall etcd; kubectl wait --for=delete pod/etcd-0");
  assert.equal(await release.run(RECORD), "");

  await check(`helm install etcd contrib/helm/etcd ${values}; ${form}`);
  await release.rejects(`helm upgrade etcd ${earlier} ${values}`, /"etcd-formed".*cannot be imported/);
  await check(`helm upgrade etcd ${earlier} ${values} --take-ownership`);
  await check(`helm upgrade etcd ${earlier} ${values}`);
  await check(UPGRADE);
  await release.run("helm uninstall etcd");
  assert.equal(await release.run(RECORD), "");
}

/** Version 0.11.0 of the chart had an empty record among its objects, which its Job filled. No pod is ready to renew it. */
async function unprunedRecord(cluster: Cluster): Promise<void> {
  const release = new Release(cluster, "pruning", "etcd");
  await release.createNamespace(NO_NODE);
  const label = "app.kubernetes.io/instance=etcd";
  await release.run(`for name in etcd-formed surplus; do
      kubectl create secret generic $name --dry-run=client -o yaml | kubectl label --local -f - ${label} -o yaml | kubectl apply -f -
    done
    kubectl patch secret etcd-formed -p '{"stringData": {"initial-cluster-state": "existing"}}'`);
  const rendered = `command helm template etcd contrib/helm/etcd -n pruning --set ${PLAIN}`;
  const sync = `${rendered} | kubectl apply --prune -l ${label} -f -`;
  assert.deepEqual((await release.run(sync)).match(/^.* pruned$/gm), ["secret/surplus pruned"]);
  assert.equal(await release.run(RECORD), "existing");
  await release.run(`${rendered} | kubectl delete --ignore-not-found -f -`);
  assert.equal(await release.run(RECORD), "", "a new release could not start empty");
}

async function changedNames(cluster: Cluster): Promise<void> {
  const release = new Release(cluster, "names", "etcd");
  await release.createNamespace(NO_NODE);
  const install = `helm install etcd contrib/helm/etcd --set image=${NO_IMAGE},storage.size=1.5Gi,tls.client.source=none,auth.allowAnonymous=true`;
  const peerCertificate = async (): Promise<X509Certificate> => {
    const { data } = await release.get<{ data: Record<string, string> }>("secrets/etcd-peer");
    return new X509Certificate(Buffer.from(data["tls.crt"], "base64"));
  };
  // The right name is the beginning of the wrong one.
  await release.run(`${install},clusterDomain=cluster.local.example; helm uninstall etcd`);
  await release.run(install);
  const certificate = await peerCertificate();
  assert.equal(certificate.subjectAltName, "DNS:*.etcd-headless.names.svc.cluster.local");

  await release.run(UPGRADE);
  assert.equal((await peerCertificate()).serialNumber, certificate.serialNumber);
  await checkExtraNames(release);
  await release.run(
    `${UPGRADE} --set updateStrategy=OnDelete; ${UPGRADE} --set updateStrategy=RollingUpdate`,
  );
  await release.rejects(`${UPGRADE} --set fullnameOverride=other`, /which has empty volumes/);
  await release.rejects(
    `${UPGRADE} --set fullnameOverride=other,selectorLabels.a=b`,
    /which has empty volumes/,
  );
  await release.rejects(`${UPGRADE} --set storage.size=2Gi`, /Set storage.size=1536Mi/);
  await release.rejects(`${UPGRADE} --set storage.className=fast`, /cannot change its StorageClass/);
  const second = `${install.replace("install etcd", "install second")},selectorLabels.app\\\\.kubernetes\\\\.io/`;
  await release.rejects(`${second}instance=etcd`, /would be behind the same Service/);
  await release.run(`${second}instance=second --dry-run=server`);

  // After a failed upgrade, client-side apply compares with the revision before it.
  const clientSide = `${UPGRADE} --server-side=false`;
  await release.rejects(`${clientSide} --set survivor=etcd-2 --wait --timeout 1s`, /UPGRADE FAILED/);
  const start = "kubectl get statefulset etcd -o jsonpath={.spec.ordinals.start}";
  assert.equal(await release.run(start), "2");
  assert.equal(await release.run(`${clientSide} --set survivor= >/dev/null; ${start}`), "0");

  // --reuse-values takes the values from before an upgrade that has timed out, although its change is in effect.
  await release.run(`${UPGRADE} --set survivor=etcd-2`);
  await release.rejects(`${UPGRADE} --set survivor=,replicas=1,retiringPods=2`, /cannot join the survivor/);
  const endRecovery = release.steps("Lost quorum", 4)[3].replace("--wait", "--wait --timeout 1s");
  await release.rejects(endRecovery, /UPGRADE FAILED/);
  assert.equal(await release.run(`${UPGRADE} >/dev/null; ${start}`), "0", "the survivor is forced again");
  await release.run(`${UPGRADE} --set replicas=2`);
  await release.rejects(release.steps("A lost volume", 1)[0], /would lose quorum/, { POD: "etcd-1" });
  await release.uninstall();
}

async function checkExtraNames(release: Release): Promise<void> {
  const certificateWith = async (names: string): Promise<X509Certificate> => {
    await release.run(`${UPGRADE} --set 'tls.client.source=generated,tls.client.extraNames={${names}}'`);
    const { data } = await release.get<{ data: Record<string, string> }>("secrets/etcd-server");
    return new X509Certificate(Buffer.from(data["tls.crt"], "base64"));
  };
  await certificateWith("etcd.example");
  const { serialNumber, subjectAltName } = await certificateWith("etcd.example,192.0.2.10");
  assert.match(subjectAltName!, /DNS:etcd.example, IP Address:192.0.2.10$/);
  assert.equal((await certificateWith("etcd.example,192.0.2.10")).serialNumber, serialNumber);
}

async function customizedAdoption(cluster: Cluster): Promise<void> {
  const release = new Release(cluster, "customized", "store-etcd");
  const variables = { IMAGE: NO_IMAGE, RELEASE: "store", NAME: "store-etcd" };
  await release.createNamespace(NO_NODE);
  const previous = join(cluster.root, "test/ecosystem/helm/previous-chart");
  const install = `helm upgrade --install store ${previous} --set isChart8=true,isCustomized=true,image.tag=missing`;
  await release.run(install);
  const [before, service] = [await release.run(OBJECTS), await serviceOf(release)];
  const [keepSecrets, writeValues] = release.steps("Adopting a release of Bitnami's chart", 3);
  await release.run(keepSecrets + writeValues, variables);

  let upgrade = "helm upgrade store contrib/helm/etcd -f adopt.yaml";
  await release.rejects(`${upgrade} --set selectorLabels=null`, /cannot change its selector/);
  for (const source of ["generated", "cert-manager"])
    await release.rejects(`${upgrade} --set tls.client.source=${source}`, /the clients do not trust/);
  upgrade += " --set tls.client.source=secret,tls.client.secretName=certificates";
  await release.rejects(`${upgrade} --set tls.client.requireCertificate=false`, /with a certificate/);
  await release.rejects(upgrade, /would delete the claim store-etcd-snapshotter/);
  await release.run("kubectl annotate pvc store-etcd-snapshotter helm.sh/resource-policy=keep");
  await release.rejects(upgrade, /ends the monitoring/);
  upgrade += String.raw` --set-string 'podAnnotations.prometheus\.io/scrape=true'`;
  await release.run(`${install},metricsPort=9090`);
  await release.rejects(upgrade, /^(?!.*metricsFrom).*clientsFrom/s);
  await release.run(install);
  await release.run(`! ${upgrade} 2>rejection; sed '1d; /^$/,$d' rejection >kept.yaml`);
  assert.equal(await release.run(OBJECTS), before, "a rejected upgrade has changed an object");

  await release.run(`${upgrade} -f kept.yaml; kubectl get pvc store-etcd-snapshotter`);
  assert.deepEqual(await serviceOf(release), service);
  const rules = "kubectl get networkpolicy store-etcd -o jsonpath='{.spec.ingress}'";
  const ingress: { ports: { port: number }[]; from?: object[] }[] = JSON.parse(await release.run(rules));
  assert.deepEqual(
    ingress.filter(({ from }) => from === undefined),
    [],
    "a port is open to all",
  );
  const clients = ingress.find(({ ports }) => ports[0].port === 2379);
  assert.deepEqual(clients?.from?.[0], { podSelector: { matchLabels: { "etcd-client": "true" } } });
  const after = await release.run(OBJECTS);
  for (const kept of [
    '"ETCD_AUTO_COMPACTION_RETENTION","value":"1h"',
    '"ETCD_QUOTA_BACKEND_BYTES","value":"8589934592"',
    '"ETCD_MAX_TXN_OPS","value":"500"',
    '"ETCD_ELECTION_TIMEOUT","value":"5000"',
    '"ETCD_MAX_REQUEST_BYTES","value":"10485760"',
    '"ETCD_CLIENT_CRL_FILE","value":"/crl.pem"',
    '"key":"pool"',
    '"runAsUser":2000',
    '"team":"storage"',
  ])
    assert(after.includes(kept), `the adoption has dropped ${kept}`);
  await release.uninstall("store");
}

async function impossibleAdoptions(cluster: Cluster): Promise<void> {
  const release = new Release(cluster, "impossible", "store-etcd");
  await release.createNamespace(NO_NODE);
  const chart = join(cluster.root, "test/ecosystem/helm/previous-chart");
  const previous = `helm upgrade --install store ${chart} --set image.tag=missing`;
  await release.run(`${previous},peerTls=auto`);
  const [keepSecrets, writeValues] = release.steps("Adopting a release of Bitnami's chart", 3);
  await release.run(keepSecrets + writeValues, { IMAGE: NO_IMAGE, NAME: "store-etcd" });

  const upgrade =
    "helm upgrade store contrib/helm/etcd -f adopt.yaml --dry-run=server --set tls.peer.source=";
  await release.rejects(`${upgrade}secret,tls.peer.secretName=peers`, /self-signed certificates/);
  await release.run(`${previous},peerTls=files`);
  await release.rejects(`${upgrade}generated`, /the other members do not trust/);
  await release.run("kubectl create deployment shop --image=shop --replicas=0");
  await release.run(`${upgrade}secret,tls.peer.secretName=peers`);
  await release.run("kubectl annotate deployment shop meta.helm.sh/release-name=store");
  await release.rejects(`${upgrade}secret,tls.peer.secretName=peers`, /would delete the Deployment shop/);
  await release.run("kubectl delete deployment shop");
  await release.run("kubectl create secret generic peers --from-literal=cert.pem=x");
  await release.rejects(`${upgrade}secret,tls.peer.secretName=peers`, /entry tls.crt of the Secret peers/);

  for (const [values, reason] of [
    ["signMethod=ES256", /with an RSA key/],
    ["clientPort=4001", /use port 2379/],
    ["isRoot=true", /runs as root/],
  ] as const)
    await release.rejects(`${previous},${values}; ${upgrade}none`, reason);
  await release.rejects(`${upgrade}none,auth.jwtKey.key=key.pem`, /which has only jwt-token.pem/);
  await release.uninstall("store");
}

async function serviceOf(release: Release): Promise<object> {
  type Service = { spec: { type: string; selector: object; ports: { port: number; nodePort: number }[] } };
  const { type, selector, ports } = (await release.get<Service>("services/store-etcd")).spec;
  return { type, selector, port: ports[0].port, nodePort: ports[0].nodePort };
}
