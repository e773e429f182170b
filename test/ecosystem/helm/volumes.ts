// Stands in for a storage provisioner, and for the kubelet's volume manager. Every volume is a directory.

import { execFileSync } from "node:child_process";
import { mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Api } from "../kubernetes/api.js";
import { type Pod, unsupported, type Volume } from "../kubernetes/kubelet/pod.js";

const PERIOD_MS = 100;
const STORAGE_CLASS = "standard";

interface Claim {
  readonly metadata: { readonly uid: string; readonly name: string; readonly namespace: string };
  readonly spec: {
    readonly accessModes: readonly string[];
    readonly resources: { readonly requests: object };
    readonly storageClassName?: string;
    readonly volumeName?: string;
  };
}

/**
 * Creates a PersistentVolume for each claim of the default class. The real controller binds the two, and deletes the
 * directory after the claim.
 */
export async function startProvisioner(api: Api, directory: string): Promise<void> {
  await api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
    metadata: { name: STORAGE_CLASS, annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
    provisioner: "example.com/directories",
    allowVolumeExpansion: true,
  });
  const claims = await api.follow<Claim>("/api/v1/persistentvolumeclaims");
  const provisioned = new Set<string>();
  setInterval(() => {
    for (const [uid, { metadata, spec }] of claims) {
      if (provisioned.has(uid) || spec.storageClassName !== STORAGE_CLASS) continue;
      provisioned.add(uid);
      const path = join(directory, `${metadata.namespace}-${metadata.name}-${uid}`);
      // Like a new ext4 file system, it belongs to root and is not empty.
      mkdirSync(join(path, "lost+found"), { recursive: true, mode: 0o700 });
      void api.call("POST", "/api/v1/persistentvolumes", {
        metadata: { name: `pvc-${uid}` },
        spec: {
          accessModes: spec.accessModes,
          capacity: spec.resources.requests,
          claimRef: { namespace: metadata.namespace, name: metadata.name, uid },
          hostPath: { path },
          storageClassName: STORAGE_CLASS,
          persistentVolumeReclaimPolicy: "Delete",
        },
      });
    }
  }, PERIOD_MS);
}

/**
 * Returns the directory of a pod's volume, once it is ready to be mounted. Secrets are written only once.
 * @param directory where to put a volume that lives as long as the pod
 */
export async function prepareVolume(api: Api, pod: Pod, volume: Volume, directory: string): Promise<string> {
  const namespace = `/api/v1/namespaces/${pod.metadata.namespace}`;
  const { secret, projected, emptyDir, persistentVolumeClaim: claim } = volume;
  const group = pod.spec.securityContext?.fsGroup;
  if (claim !== undefined) {
    const { spec } = await api.call<Claim>("GET", `${namespace}/persistentvolumeclaims/${claim.claimName}`);
    const bound = await api.call<{ spec: Required<Volume> }>(
      "GET",
      `/api/v1/persistentvolumes/${spec.volumeName}`,
    );
    return shareWith(group, bound.spec.hostPath.path, "rwX");
  }
  mkdirSync(directory, { recursive: true });
  if (emptyDir !== undefined) return shareWith(group, directory, "rwX");
  const names = projected?.sources.map((source) => source.secret?.name) ?? [secret?.secretName];
  const mode = (secret ?? projected)?.defaultMode;
  for (const name of names) {
    if (name === undefined) unsupported(`the volume ${JSON.stringify(volume)}`);
    const { data } = await api.call<{ data: Record<string, string> }>("GET", `${namespace}/secrets/${name}`);
    for (const [key, value] of Object.entries(data))
      writeFileSync(join(directory, key), Buffer.from(value, "base64"), { mode });
  }
  return shareWith(group, directory, "rX");
}

/** Applies the pod's fsGroup, unless the volume already has it. */
export function shareWith(group: number | undefined, path: string, permissions: string): string {
  if (group === undefined || statSync(path).gid === group) return path;
  execFileSync("chgrp", ["-R", String(group), path]);
  execFileSync("chmod", ["-R", `g+${permissions}`, path]);
  execFileSync("chmod", ["g+s", path]);
  return path;
}
