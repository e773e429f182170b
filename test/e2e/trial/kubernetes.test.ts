// A trial beside the Go etcd of a real Kubernetes control plane: API server, controller manager and
// scheduler (scripts/kubernetes). Namespaces with workloads come and go, and the member restarts.

import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { Program } from "../../ecosystem/applications/support.js";
import { writeTlsFiles } from "../../ecosystem/applications/tls-files.js";
import { eventually, freePort, kubernetesBin } from "../../support/index.js";
import { startCluster, TrialProcess, temporaryDirectory, tlsFlags } from "./command.js";
import { SECRET } from "./load.js";

const ROUNDS = Number(process.env.TRIAL_ROUNDS ?? 6);

test("a Kubernetes control plane shows no difference", { timeout: 3_600_000 }, async () => {
  const directory = temporaryDirectory();
  const tls = await writeTlsFiles(directory);
  const { cluster } = await startCluster(1, ["--snapshot-count=10000"], tls);
  const [member] = cluster.members;
  const trial = new TrialProcess(member, { flags: [...tlsFlags(tls), "--hash-interval=20s"] });
  await trial.untilFollowing();

  const [kubeconfig, tokens] = ["kubeconfig", "tokens"].map((name) => join(directory, name));
  writeFileSync(tokens, "token,admin,1,system:masters\n");
  const PATH = `${kubernetesBin()}:${process.env.PATH}`;
  const env = { ...process.env, PATH, KUBECONFIG: kubeconfig, KUBECACHEDIR: join(directory, "cache") };
  const shell = async (script: string): Promise<string> =>
    (await promisify(execFile)("bash", ["-ec", script], { env })).stdout;
  const run = (program: string, ...flags: string[]): void => {
    const started = new Program([join(kubernetesBin(), program), ...flags]);
    onTestFinished(() => started.end("SIGKILL"));
  };
  const port = await freePort();
  run(
    "kube-apiserver",
    `--etcd-servers=https://${member.endpoint}`,
    `--etcd-cafile=${tls.ca}`,
    `--etcd-certfile=${tls.cert}`,
    `--etcd-keyfile=${tls.key}`,
    "--etcd-compaction-interval=20s",
    "--event-ttl=20s",
    "--bind-address=127.0.0.1",
    "--advertise-address=127.0.0.1",
    "--endpoint-reconciler-type=none",
    `--secure-port=${port}`,
    `--tls-cert-file=${tls.cert}`,
    `--tls-private-key-file=${tls.key}`,
    `--token-auth-file=${tokens}`,
    "--service-cluster-ip-range=10.96.0.0/24",
    "--service-account-issuer=https://127.0.0.1",
    `--service-account-key-file=${tls.cert}`,
    `--service-account-signing-key-file=${tls.key}`,
  );
  await shell(`kubectl config set-cluster test --server=https://127.0.0.1:${port} --certificate-authority=${tls.ca}
    kubectl config set-credentials admin --token=token
    kubectl config set-context test --cluster=test --user=admin
    kubectl config use-context test`);
  const ready = () =>
    eventually("the API server is ready", () => shell("kubectl get --raw /readyz"), 300_000);
  await ready();
  const leases = ["--leader-elect-lease-duration=120s", "--leader-elect-renew-deadline=100s"];
  for (const program of ["kube-controller-manager", "kube-scheduler"])
    run(program, `--kubeconfig=${kubeconfig}`, "--secure-port=0", "--kube-api-qps=200", ...leases);

  for (let round = 1; round <= ROUNDS; round++) {
    const kubectl = `kubectl -n round${round}`;
    const hasPods = (count: number) => async () =>
      (await shell(`${kubectl} get pods -o name`)).split("\n").length > count;
    await shell(`kubectl create namespace round${round}
      ${kubectl} create secret generic password --from-literal=password=${SECRET}
      ${kubectl} create service clusterip web --tcp=80
      ${kubectl} create deployment web --image=web --replicas=100`);
    await eventually("the pods", hasPods(100), 300_000);
    await shell(`${kubectl} set image deployment/web web=other`);
    await eventually("the new pods", hasPods(125), 300_000);
    await shell(`kubectl delete namespace round${round} --timeout=300s`);
    if (round % 3 !== 2) continue;
    await member.kill();
    await member.start();
    await ready();
  }
  const report = await trial.finish();
  console.log(trial.output);
  expect(report).toMatchObject({ verdict: "identical", findings: [] });
  expect(Object.keys(report.entries.byKind)).toEqual(
    expect.arrayContaining(["Txn", "Compaction", "LeaseGrant"]),
  );
});
