// The kubelet stand-in for pods of the API server. It runs every pod that the scheduler has assigned to a node,
// publishes its status, and completes its deletion once its container has exited.

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { type Api, ApiError } from "../kubernetes/api.js";
import type { Pod, PodStatus, Sandbox } from "../kubernetes/kubelet/pod.js";
import { type NodeServices, type PodEvent, PodWorker } from "../kubernetes/kubelet/pod-worker.js";
import { connectPod, type PodNetwork, resolvConf } from "./network.js";
import { prepareVolume, shareWith } from "./volumes.js";

const PERIOD_MS = 100;
/** The statuses with which the API server rejects a request for a pod that has been deleted or replaced. */
const GONE = [404, 409, 422];

export type ScheduledPod = Pod & {
  readonly metadata: { readonly uid: string; readonly deletionTimestamp?: string };
};

interface Secret {
  readonly metadata: { readonly uid: string; readonly name: string; readonly namespace: string };
  readonly data?: Readonly<Record<string, string>>;
}

/** @param brokenPods a pod that is created while this has its "NAMESPACE/NAME" stays Pending */
export async function startKubelet(
  api: Api,
  directory: string,
  brokenPods: ReadonlySet<string>,
  node: Omit<NodeServices, "report"> & { report(namespace: string, event: PodEvent): void },
): Promise<void> {
  const pods = await api.follow<ScheduledPod>("/api/v1/pods");
  const secrets = await api.follow<Secret>("/api/v1/secrets");
  const started = new Set<string>();
  setInterval(() => {
    for (const [uid, pod] of pods) {
      if (pod.spec.nodeName === undefined || started.has(uid)) continue;
      started.add(uid);
      const isDeleted = (): boolean => !pods.has(uid) || "deletionTimestamp" in pods.get(uid)!.metadata;
      const { namespace, name } = pod.metadata;
      const images = brokenPods.has(`${namespace}/${name}`) ? {} : node.images;
      const report = (event: PodEvent): void => node.report(namespace, event);
      const services = { images, report, logDirectory: join(node.logDirectory, namespace) };
      const secretOf = (secret: string, key: string): string | undefined => {
        const value = [...secrets.values()].find(
          ({ metadata }) => metadata.namespace === namespace && metadata.name === secret,
        )?.data?.[key];
        return value && atob(value);
      };
      void runPod(api, pod, isDeleted, join(directory, uid), { ...services, secretOf });
    }
  }, PERIOD_MS);
}

async function runPod(
  api: Api,
  pod: ScheduledPod,
  isDeleted: () => boolean,
  directory: string,
  { secretOf, ...node }: NodeServices & Pick<Sandbox, "secretOf">,
): Promise<void> {
  const { name, namespace, uid } = pod.metadata;
  const send = async (method: string, subresource: string, body: object): Promise<void> => {
    try {
      await api.call(method, `/api/v1/namespaces/${namespace}/pods/${name}${subresource}`, body);
    } catch (error) {
      // The pod's deletion may not have been seen yet.
      if (!(error instanceof ApiError && GONE.includes(error.status))) throw error;
      console.error(`the pod ${name} is gone: ${error.message}`);
    }
  };
  let published = "";
  const publish = async (status: PodStatus): Promise<void> => {
    if (JSON.stringify(status) === published) return;
    published = JSON.stringify(status);
    // The StatefulSet controller counts minReadySeconds from this time.
    const conditions = [{ ...status.conditions[0], lastTransitionTime: new Date().toISOString() }];
    await send("PATCH", "/status", { metadata: { uid }, status: { ...status, conditions } });
  };

  const network = connectPod();
  const worker = new PodWorker(pod, { ...(await sandboxOf(api, pod, network, directory)), secretOf }, node);
  while (!isDeleted()) {
    await publish(worker.status);
    await pause(PERIOD_MS);
  }
  await worker.stop();
  network.remove();
  rmSync(directory, { recursive: true });
  if (worker.status.phase === "Succeeded" || worker.status.phase === "Failed") return;
  await send("DELETE", "", { gracePeriodSeconds: 0, preconditions: { uid } });
}

async function sandboxOf(api: Api, pod: Pod, { ip, enter }: PodNetwork, directory: string): Promise<Sandbox> {
  const { name, namespace } = pod.metadata;
  const { volumes = [], securityContext, subdomain } = pod.spec;
  const ownName = subdomain === undefined ? "" : `${name}.${subdomain}.${namespace}.svc.cluster.local`;
  const files = {
    hosts: `127.0.0.1 localhost\n${ip} ${ownName} ${name}\n`,
    "resolv.conf": resolvConf(namespace),
  };
  mkdirSync(directory, { recursive: true });
  for (const [file, content] of Object.entries(files)) writeFileSync(join(directory, file), content);
  const paths = new Map<string, string>();
  for (const volume of volumes)
    paths.set(volume.name, await prepareVolume(api, pod, volume, join(directory, "volumes", volume.name)));
  return {
    ip,
    enter,
    etcFiles: Object.keys(files).map((file) => join(directory, file)),
    pathOf(volume, subPath = "") {
      const path = join(paths.get(volume.name)!, subPath);
      mkdirSync(path, { recursive: true });
      return shareWith(securityContext?.fsGroup, path, "rwX");
    },
  };
}
