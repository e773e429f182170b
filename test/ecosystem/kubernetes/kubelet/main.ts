// A stand-in for the kubelet and the container runtime, for machines on which no container engine can run. Like the
// kubelet, it is a process on the node. It runs the static pods, publishes their mirror pods, and prints each
// PodEvent as a line of JSON. Its one argument is KubeletOptions as JSON.

import { setTimeout as pause } from "node:timers/promises";
import { Api } from "../api.js";
import { syncMirrorPods } from "./mirror-pods.js";
import type { Image } from "./pod.js";
import { StaticPods } from "./static-pods.js";

const PERIOD_MS = 100;
/** Mirror pods are compared this often although no pod has changed. */
const RESYNC_MS = 5000;
const RETRY_MS = 500;

export interface KubeletOptions {
  readonly name: string;
  readonly ip: string;
  readonly kubeconfig: string;
  readonly images: Readonly<Record<string, Image>>;
  readonly logDirectory: string;
}

const { name, ip, kubeconfig, images, logDirectory }: KubeletOptions = JSON.parse(process.argv[2]);
const api = new Api(kubeconfig);
const pods = new StaticPods(
  "/etc/kubernetes/manifests",
  { name, ip },
  { images, logDirectory, report: (event) => console.log(JSON.stringify(event)) },
);
setInterval(() => pods.sync(), PERIOD_MS);

let published = { state: "", time: 0 };
for (;;) {
  await pause(PERIOD_MS);
  const state = JSON.stringify(pods.workers.map(({ pod, status }) => [pod.metadata, status]));
  if (state === published.state && performance.now() < published.time + RESYNC_MS) continue;
  try {
    await syncMirrorPods(api, name, pods.workers);
    published = { state, time: performance.now() };
  } catch (error) {
    // The API server is itself a static pod, and needs etcd.
    console.error(`${new Date().toISOString()} failed to sync mirror pods: ${error}`);
    await pause(RETRY_MS);
  }
}
