// The part of Kubernetes' Pod object that the kubelet stand-in implements, and the process that a pod asks for.

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec: {
    readonly containers: readonly Container[];
    readonly initContainers?: readonly Container[];
    readonly hostNetwork?: boolean;
    readonly nodeName?: string;
    readonly subdomain?: string;
    readonly restartPolicy?: "Always" | "OnFailure" | "Never";
    readonly securityContext?: SecurityContext & { readonly fsGroup?: number };
    readonly terminationGracePeriodSeconds?: number;
    readonly volumes?: readonly Volume[];
  };
}

export interface Container {
  readonly name: string;
  readonly image: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly workingDir?: string;
  readonly env?: readonly EnvVar[];
  readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
  readonly volumeMounts?: readonly VolumeMount[];
  readonly securityContext?: SecurityContext;
  readonly lifecycle?: { readonly preStop?: { readonly exec?: { readonly command: readonly string[] } } };
  readonly startupProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly resources?: { readonly requests?: Readonly<Record<string, string>> };
}

export interface EnvVar {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly secretKeyRef?: { readonly name: string; readonly key: string };
  };
}

export interface SecurityContext {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly readOnlyRootFilesystem?: boolean;
}

export interface Volume {
  readonly name: string;
  readonly hostPath?: { readonly path: string; readonly type?: string };
  readonly emptyDir?: object;
  readonly secret?: { readonly secretName: string; readonly defaultMode: number };
  readonly projected?: {
    readonly sources: readonly { readonly secret?: { readonly name: string } }[];
    readonly defaultMode: number;
  };
  readonly persistentVolumeClaim?: { readonly claimName: string };
}

export interface VolumeMount {
  readonly name: string;
  readonly mountPath: string;
  readonly readOnly?: boolean;
  readonly subPath?: string;
}

export interface Probe {
  readonly httpGet?: {
    readonly scheme?: "HTTP" | "HTTPS";
    readonly host?: string;
    readonly port: number | string;
    readonly path?: string;
  };
  readonly initialDelaySeconds?: number;
  readonly periodSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

export interface PodStatus {
  readonly phase: "Pending" | "Running" | "Succeeded" | "Failed";
  readonly podIP: string;
  readonly conditions: readonly { readonly type: "Ready"; readonly status: "True" | "False" }[];
}

/** An unpacked image. `config` is that of its OCI configuration. */
export interface Image {
  readonly rootfs: string;
  readonly config: {
    readonly Env?: readonly string[];
    readonly Entrypoint?: readonly string[];
    readonly Cmd?: readonly string[];
    readonly WorkingDir?: string;
  };
}

/** What a pod gets from its node. */
export interface Sandbox {
  readonly ip: string;
  /** A command prefix that enters the pod's network namespace. Empty for the node's network. */
  readonly enter: readonly string[];
  /** The files that are copied into /etc, such as `hosts`. */
  readonly etcFiles: readonly string[];
  /** The directory on the node that backs a volume, or a subdirectory of it. */
  pathOf(volume: Volume, subPath?: string): string;
  /** The current value of an entry of a Secret. Static pods cannot refer to one. */
  secretOf?(name: string, key: string): string | undefined;
}

export interface ContainerProcess {
  readonly argv: readonly string[];
  readonly env: ReadonlyMap<string, string>;
  readonly workingDir: string;
  readonly uid: number;
  readonly gid: number;
  readonly hasReadOnlyRoot: boolean;
  readonly mounts: readonly {
    readonly source: string;
    readonly target: string;
    readonly isReadOnly: boolean;
  }[];
}

/** A test must not pass because the stand-in has ignored a part of the pod. */
export function unsupported(what: string): never {
  throw new Error(`the kubelet stand-in does not implement ${what}`);
}

export function containerOf({ spec }: Pod): Container {
  if (spec.containers.length !== 1) unsupported("several containers in a pod");
  return spec.containers[0];
}

/** Combines pod and image as the kubelet and the container runtime do. */
export function processOf(
  pod: Pod,
  { config }: Image,
  sandbox: Sandbox,
  container = containerOf(pod),
): ContainerProcess {
  if ("envFrom" in container) unsupported("envFrom");
  for (const [name, hook] of Object.entries(container.lifecycle ?? {}))
    if (name !== "preStop" || hook.exec === undefined) unsupported(`this ${name} hook`);
  const variables = new Map<string, string>();
  const expand = (text: string): string =>
    text.replace(/\$\$|\$\(([^)]+)\)/g, (all, name) => (all === "$$" ? "$" : (variables.get(name) ?? all)));
  for (const { name, value = "", valueFrom } of container.env ?? [])
    variables.set(name, valueFrom === undefined ? expand(value) : fieldOf(pod, sandbox, valueFrom));

  const command = container.command?.map(expand) ?? config.Entrypoint ?? [];
  const args =
    container.args?.map(expand) ?? (container.command === undefined ? config.Cmd : undefined) ?? [];
  const imageVariables = (config.Env ?? []).map((text) => text.split(/=(.*)/s, 2) as [string, string]);
  const security = { ...pod.spec.securityContext, ...container.securityContext };
  return {
    argv: [...command, ...args],
    env: new Map([...imageVariables, ...variables]),
    workingDir: container.workingDir ?? config.WorkingDir ?? "/",
    uid: security.runAsUser ?? 0,
    gid: security.runAsGroup ?? 0,
    hasReadOnlyRoot: security.readOnlyRootFilesystem ?? false,
    mounts: (container.volumeMounts ?? []).map((mount) => {
      const volume = pod.spec.volumes?.find(({ name }) => name === mount.name);
      if (volume === undefined) throw new Error(`${pod.metadata.name} has no volume ${mount.name}`);
      return {
        source: sandbox.pathOf(volume, mount.subPath),
        target: mount.mountPath,
        isReadOnly: mount.readOnly ?? false,
      };
    }),
  };
}

function fieldOf(
  { metadata }: Pod,
  { ip, secretOf }: Sandbox,
  source: NonNullable<EnvVar["valueFrom"]>,
): string {
  const { fieldRef, secretKeyRef: secret } = source;
  const fields: Record<string, string> = {
    "metadata.name": metadata.name,
    "metadata.namespace": metadata.namespace,
    "status.podIP": ip,
  };
  const value =
    secret === undefined ? fields[fieldRef?.fieldPath ?? ""] : secretOf?.(secret.name, secret.key);
  return value ?? unsupported(`valueFrom ${JSON.stringify(source)}`);
}
