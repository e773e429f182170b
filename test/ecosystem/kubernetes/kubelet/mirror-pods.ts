// Mirror pods are the copies of a node's static pods in the API server. kubeadm finds etcd's endpoints in them, and
// watches them to see that a pod has been replaced.

import type { Api } from "../api.js";
import type { Pod, PodStatus } from "./pod.js";
import type { PodWorker } from "./pod-worker.js";
import { CONFIG_HASH } from "./static-pods.js";

const CONFIG_MIRROR = "kubernetes.io/config.mirror";

type MirrorPod = Pod & { readonly status: Partial<PodStatus> };

/** Makes the node's mirror pods equal to its workers' pods. It keeps no state, so it also works after a restore. */
export async function syncMirrorPods(api: Api, node: string, workers: readonly PodWorker[]): Promise<void> {
  const path = `/api/v1/pods?fieldSelector=spec.nodeName%3D${node}`;
  const { items } = await api.call<{ items: MirrorPod[] }>("GET", path);
  const mirrors = items.filter(({ metadata }) => metadata.annotations?.[CONFIG_MIRROR] !== undefined);
  for (const mirror of mirrors)
    if (!workers.some(({ pod }) => hashOf(pod) === hashOf(mirror)))
      await api.call("DELETE", `${pathOf(mirror)}?gracePeriodSeconds=0`);
  for (const { pod, status } of workers) {
    const mirror = mirrors.find((other) => hashOf(other) === hashOf(pod)) ?? (await createMirror(api, pod));
    if (summaryOf(mirror.status) !== summaryOf(status))
      await api.call("PATCH", `${pathOf(pod)}/status`, { status });
  }
}

function createMirror(api: Api, pod: Pod): Promise<MirrorPod> {
  const annotations = { ...pod.metadata.annotations, [CONFIG_MIRROR]: hashOf(pod) };
  const mirror = { metadata: { ...pod.metadata, annotations }, spec: pod.spec };
  return api.call("POST", `/api/v1/namespaces/${pod.metadata.namespace}/pods`, mirror);
}

function pathOf({ metadata }: Pod): string {
  return `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
}

function hashOf({ metadata }: Pod): string | undefined {
  return metadata.annotations?.[CONFIG_HASH];
}

function summaryOf({ phase, conditions }: Partial<PodStatus>): string {
  return `${phase} ${conditions?.find(({ type }) => type === "Ready")?.status}`;
}
