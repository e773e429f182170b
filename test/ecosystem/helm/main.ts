// `npm run suite helm`, which run.mjs starts in namespaces of its own. This process starts the control plane,
// and stands in for everything that runs on the nodes: the kubelet, the pod network, DNS and the volume
// provisioner.

import { execFileSync } from "node:child_process";
import { dirname, join } from "node:path";
import { helmBin, kubernetesBin, referenceBin } from "../../support/programs.js";
import { findProgram } from "../kubernetes/find-program.js";
import { imageOfProgram, unpackImage } from "../kubernetes/images.js";
import type { PodEvent } from "../kubernetes/kubelet/pod-worker.js";
import { startControlPlane } from "./control-plane.js";
import { startDns } from "./dns.js";
import { createNetwork } from "./network.js";
import { leftovers, outages, repairs, rollouts } from "./outages.js";
import { rejections } from "./rejections.js";
import { type Cluster, GO_IMAGE, IMAGE, NEXT_IMAGE } from "./release.js";
import { adoption, lifecycle, password, recovery, released, retirement, shrinking } from "./scenarios.js";
import { startKubelet } from "./scheduled-pods.js";
import { startProvisioner } from "./volumes.js";

const SCENARIOS = {
  rejections,
  rollouts,
  outages,
  repairs,
  leftovers,
  lifecycle,
  retirement,
  shrinking,
  recovery,
  password,
  adoption,
  released,
};

interface Options {
  readonly directory: string;
  readonly root: string;
  readonly archive: string;
  readonly previousChart: string;
  readonly isShort: boolean;
  readonly scenarios: readonly (keyof typeof SCENARIOS)[];
}

const { directory, root, archive, previousChart, isShort, scenarios }: Options = JSON.parse(process.argv[2]);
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
const events = new Map<string, PodEvent[]>();
const brokenPods = new Set<string>();
await startKubelet(api, join(directory, "pods"), brokenPods, {
  images,
  logDirectory: join(directory, "logs"),
  report: (namespace, event) => events.get(namespace)?.push(event),
});

const cluster: Cluster = { api, kubeconfig, directory, root, path, events, brokenPods, previousChart };
if (isShort) await Promise.all([outages(cluster), rollouts(cluster), rejections(cluster)]);
else for (const name of scenarios) await SCENARIOS[name](cluster);
// This is PID 1 of the namespace, so the kernel now kills the pods and the control plane.
process.exit(0);
