// A namespace is deleted and compacted, and comes back by the commands of docs/undo.md while the real API
// server and controller manager run. KUBE_BIN names their directory; scripts/kubernetes installs them.

import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { eventually, freePort, newMember, ownBin } from "../../../support/index.js";
import { scriptsOf } from "../../kubernetes/guide.js";
import { Program } from "../support.js";
import { writeTlsFiles } from "../tls-files.js";

const KUBE_BIN = process.env.KUBE_BIN ?? join(homedir(), ".cache/etcd-test-kubernetes/bin");
const GUIDE = join(import.meta.dirname, "../../../../docs/undo.md");
const KINDS = "deployments,replicasets,pods,services,configmaps,secrets,serviceaccounts,roles";

interface Item {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  readonly data?: object;
}

test.runIf(existsSync(join(KUBE_BIN, "kube-apiserver")))(
  "a deleted namespace comes back",
  { timeout: 280_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "etcd-undo-kubernetes-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const [backups, kubeconfig, tokens] = ["backups", "kubeconfig", "tokens"].map((name) =>
      join(directory, name),
    );
    mkdirSync(backups);
    writeFileSync(tokens, "token,admin,1,system:masters\n");
    const tls = await writeTlsFiles(directory);
    const member = newMember("process", ["--backup-dir", backups, "--backup-continuous"]);
    onTestFinished(() => member.destroy());
    await member.start();

    const env = {
      ...process.env,
      PATH: `${ownBin()}:${KUBE_BIN}:${process.env.PATH}`,
      KUBECONFIG: kubeconfig,
      KUBECACHEDIR: join(directory, "cache"),
      ETCDCTL_ENDPOINTS: member.endpoint,
      NAMESPACE: "shop",
      BACKUPS: backups,
    };
    const shell = async (script: string): Promise<string> =>
      (await promisify(execFile)("bash", ["-ec", script], { env })).stdout;
    const run = (program: string, ...flags: string[]): Program => {
      const started = new Program([join(KUBE_BIN, program), ...flags]);
      onTestFinished(() => started.end("SIGKILL"));
      return started;
    };

    const port = await freePort();
    const apiServer = run(
      "kube-apiserver",
      `--etcd-servers=http://${member.endpoint}`,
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
    await eventually("the API server is ready", () => shell("kubectl get --raw /readyz")).catch((cause) => {
      throw new Error(apiServer.log, { cause });
    });
    const startControllers = () =>
      run("kube-controller-manager", `--kubeconfig=${kubeconfig}`, "--secure-port=0", "--leader-elect=false");
    let controllers = startControllers();

    await shell(`kubectl create namespace shop
    kubectl create namespace other
    kubectl -n other create configmap obsolete
    kubectl -n shop create configmap settings --from-literal=color=green
    kubectl -n shop create secret generic password --from-literal=password=secret
    kubectl -n shop create role reader --verb=get --resource=pods
    kubectl -n shop create service clusterip web --tcp=80
    kubectl -n shop create deployment web --image=web --replicas=2`);
    const objects = async (): Promise<string[]> => {
      const { items } = JSON.parse(await shell(`kubectl -n shop get ${KINDS} -o json`)) as { items: Item[] };
      return items.map(({ kind, metadata, data }) =>
        [kind, metadata.name, metadata.uid, metadata.deletionTimestamp, JSON.stringify(data)].join(" "),
      );
    };
    const countPods = async (): Promise<number> =>
      (await objects()).filter((one) => one.startsWith("Pod ")).length;
    await eventually("the pods exist", async () => (await countPods()) === 2, 120_000);
    await eventually("the CA is published", () => shell("kubectl -n shop get configmap kube-root-ca.crt"));
    const before = await objects();

    const [wait, history, undo] = scriptsOf(GUIDE, "A deleted Kubernetes namespace", 3);
    await shell("kubectl delete namespace shop --wait=false; kubectl -n other delete configmap obsolete");
    await shell(wait);
    expect(await objects()).toEqual([]);
    const { header } = JSON.parse(await shell("etcdctl get / -w json"));
    await shell(`etcdctl compaction --physical ${header.revision}`);

    const changes = await eventually("the deletion is archived", async () => {
      const lines = await shell(history);
      return lines.includes(" deleted ") && lines;
    });
    const revision = /(\d+) +- +changed /.exec(changes)![1];
    const end = /(\d+) +- +deleted /.exec(changes)![1];
    await controllers.end();
    controllers = startControllers();
    const output = await shell(`REVISION=${revision} END=${end}\n${undo.trimEnd()} --yes`);
    console.log(changes, output);
    expect(output).toContain("from the backups in");
    expect(await objects()).toEqual(before);
    expect(await shell("kubectl get namespace shop -o jsonpath={.status.phase}")).toBe("Active");
    expect(await shell("kubectl -n other get configmaps -o name")).not.toContain("obsolete");

    // The controllers have taken up the objects again, and have deleted none of them.
    await shell("kubectl -n shop scale deployment web --replicas=3");
    await eventually("a third pod exists", async () => (await countPods()) === 3);
    expect(await objects()).toEqual(expect.arrayContaining(before));
    expect([apiServer.hasEnded, controllers.hasEnded]).toEqual([false, false]);
  },
);
