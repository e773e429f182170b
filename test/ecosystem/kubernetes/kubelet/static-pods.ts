// Static pods: a PodWorker for each manifest in a directory of the node. A changed manifest is a new pod, which
// starts once the old one has stopped.

import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { type Pod, type Sandbox, unsupported } from "./pod.js";
import { type NodeServices, PodWorker } from "./pod-worker.js";

/** The annotation by which kubeadm sees that a static pod has been replaced. */
export const CONFIG_HASH = "kubernetes.io/config.hash";

export class StaticPods {
  /** By the manifest's file name. */
  private readonly running = new Map<string, { readonly manifest: string; readonly worker: PodWorker }>();
  private readonly stopping = new Set<string>();

  constructor(
    private readonly directory: string,
    private readonly node: { readonly name: string; readonly ip: string },
    private readonly services: NodeServices,
  ) {}

  get workers(): PodWorker[] {
    return [...this.running.values()].map(({ worker }) => worker);
  }

  sync(): void {
    const manifests = readManifests(this.directory);
    for (const [file, { manifest, worker }] of this.running) {
      if (manifests.get(file) === manifest || this.stopping.has(file)) continue;
      this.stopping.add(file);
      void worker.stop().then(() => {
        this.stopping.delete(file);
        this.running.delete(file);
        this.sync();
      });
    }
    for (const [file, manifest] of manifests) {
      if (this.running.has(file)) continue;
      const pod = podOf(manifest, this.node.name);
      const worker = new PodWorker(pod, hostSandbox(pod, this.node.ip), this.services);
      this.running.set(file, { manifest, worker });
    }
  }
}

function readManifests(directory: string): Map<string, string> {
  const manifests = new Map<string, string>();
  for (const file of readdirSync(directory).filter((name) => !name.startsWith("."))) {
    try {
      const manifest = readFileSync(join(directory, file), "utf8");
      // kubeadm truncates a manifest before it writes it.
      if (manifest !== "") manifests.set(file, manifest);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
  return manifests;
}

function podOf(manifest: string, nodeName: string): Pod {
  const { metadata, spec }: Pod = parse(manifest);
  const hash = createHash("sha256").update(manifest).digest("hex");
  const annotations = { ...metadata.annotations, [CONFIG_HASH]: hash };
  return {
    metadata: { ...metadata, name: `${metadata.name}-${nodeName}`, annotations },
    spec: { ...spec, nodeName },
  };
}

function hostSandbox(pod: Pod, ip: string): Sandbox {
  if (!pod.spec.hostNetwork) unsupported("static pods without hostNetwork");
  return {
    ip,
    enter: [],
    etcFiles: ["/etc/hosts"],
    pathOf({ hostPath }, subPath) {
      if (subPath !== undefined) unsupported("subPath in static pods");
      const { path, type } = hostPath ?? unsupported("volumes of static pods other than hostPath");
      if (type === "DirectoryOrCreate") mkdirSync(path, { recursive: true });
      return path;
    },
  };
}
