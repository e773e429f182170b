// `npm run test:helm`, which run.mjs starts in namespaces of its own. This process starts the control plane, and
// stands in for everything that runs on the nodes: the kubelet, the pod network, DNS and the volume provisioner.

import { execFileSync } from "node:child_process";
import { dirname, join } from "node:path";
import { findProgram } from "../kubernetes/find-program.js";
import { imageOfProgram, unpackImage } from "../kubernetes/images.js";
import type { PodEvent } from "../kubernetes/kubelet/pod-worker.js";
import { helmBin, kubernetesBin, referenceBin } from "../support/programs.js";
import { startControlPlane } from "./control-plane.js";
import { startDns } from "./dns.js";
import { createNetwork } from "./network.js";
import type { Cluster } from "./release.js";
import { adoption, GO_IMAGE, IMAGE, lifecycle, NEXT_IMAGE, recovery, retirement } from "./scenarios.js";
import { startKubelet } from "./scheduled-pods.js";
import { startProvisioner } from "./volumes.js";

const SCENARIOS = { lifecycle, retirement, recovery, adoption };

interface Options {
  readonly directory: string;
  readonly root: string;
  readonly archive: string;
  readonly previousChart: string;
  readonly scenarios: readonly (keyof typeof SCENARIOS)[];
}

const { directory, root, archive, previousChart, scenarios }: Options = JSON.parse(process.argv[2]);
const goEtcd = findProgram(referenceBin(), "etcd", "scripts/reference-etcd");
const programs = [
  findProgram(kubernetesBin(), "kubectl", "scripts/kubernetes"),
  findProgram(helmBin(), "helm", "scripts/helm"),
  goEtcd,
];
const path = [...programs.map((program) => dirname(program)), process.env.PATH].join(":");
const { image } = unpackImage(archive, join(directory, "images/etcd-ts"));
const images = {
  [IMAGE]: image,
  [NEXT_IMAGE]: image,
  [GO_IMAGE]: imageOfProgram(goEtcd, join(directory, "images/etcd")),
};

execFileSync("mount", ["-t", "tmpfs", "tmpfs", "/run"]);
createNetwork(directory);
const { api, kubeconfig } = await startControlPlane(directory, path);
await startDns(api);
await startProvisioner(api, join(directory, "volumes"));
const events: PodEvent[] = [];
await startKubelet(api, join(directory, "pods"), {
  images,
  logDirectory: join(directory, "logs"),
  report: (event) => events.push(event),
});

const cluster: Cluster = { api, kubeconfig, directory, root, path, events, previousChart };
for (const name of scenarios) await SCENARIOS[name](cluster);
// This is PID 1 of the namespace, so the kernel now kills the pods and the control plane.
process.exit(0);
