// `etcdctl check formed`, which the Jobs of the Helm chart run after the install. It waits until a member is ready, and
// then creates a Secret that records that the cluster exists. The pods read that Secret as --initial-cluster-state, so
// they form no second, empty cluster after the loss of all volumes. Like the chart's other commands, it has no flags.
//
// RECORD_OWNERS has the API paths of the Secret's owners, separated by commas. Kubernetes deletes it once all of them are
// gone, as after an uninstall. A Secret with owners is immutable, so a replace cannot empty it. One without owners
// belongs to a manifest, whose tool must be able to replace it.

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { badArgs, errorText } from "#base";
import type { Context, CtlCommand } from "../context.js";

const USAGE =
  "check formed runs in a pod, and needs a directory with its token and ca.crt, a namespace, a StatefulSet and a Secret";
const STATE = "initial-cluster-state";
/** A backup of the release selects its objects by these. */
const LABELS = ["app.kubernetes.io/name", "app.kubernetes.io/instance"];
const POLL_MS = 1000;
const REQUEST_TIMEOUT_MS = 10_000;
/** The members may wait for nodes or volumes for a long time. Kubernetes starts the command again after that. */
const WAIT_MS = 24 * 3_600_000;

export const CHECK_FORMED: CtlCommand = {
  args: "<credentials directory> <namespace> <StatefulSet> <Secret>",
  run: checkFormed,
};

async function checkFormed(context: Context): Promise<undefined> {
  const [credentials, namespace, set, secret] = context.exactly(4, USAGE);
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, RECORD_OWNERS } = context.host.env;
  if (!host || !port) throw badArgs(USAGE);
  const api = { host, port, credentials };
  const signal = context.host.interrupted();
  const deadlineMs = performance.now() + WAIT_MS;
  const secretPath = `/api/v1/namespaces/${namespace}/secrets/${secret}`;
  const paths = [
    `/apis/apps/v1/namespaces/${namespace}/statefulsets/${set}`,
    ...(RECORD_OWNERS?.split(",") ?? []),
  ];
  let [isFormed, logged] = [false, ""];
  while (!signal.aborted) {
    try {
      const [members, ...owners] = await Promise.all(paths.map((path) => call(api, path)));
      isFormed ||= (members.status?.readyReplicas ?? 0) > 0 || (await isRecorded(api, secretPath, owners));
      if (isFormed) {
        const record = recordOf(secret, members, owners);
        await call(api, `${secretPath}?fieldManager=etcd-formed&force=true`, record);
        return void context.streams.out(`The Secret ${secret} now records that the cluster exists.\n`);
      }
    } catch (error) {
      // The Job may start before the StatefulSet or its own role exists.
      if (errorText(error) !== logged) context.streams.err(`Retrying: ${errorText(error)}\n`);
      logged = errorText(error);
    }
    if (performance.now() > deadlineMs) break;
    await pause(POLL_MS);
  }
  throw new Error(`the Secret ${secret} does not record yet that the cluster exists`);
}

interface Api {
  readonly host: string;
  readonly port: string;
  readonly credentials: string;
}

interface ApiObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    name: string;
    uid: string;
    labels?: Record<string, string>;
    ownerReferences?: { uid: string }[];
  };
  readonly status?: { readyReplicas?: number };
  readonly data?: Record<string, string>;
}

/** A record with other owners is that of an uninstalled release. Those of version 0.11.0, and restored ones, have none. */
async function isRecorded(api: Api, path: string, owners: readonly ApiObject[]): Promise<boolean> {
  const secret = await call(api, path).catch((error) =>
    error.cause === 404 ? undefined : Promise.reject(error),
  );
  if (!secret?.data?.[STATE]) return false;
  const uids = owners.map(({ metadata }) => metadata.uid);
  return secret.metadata.ownerReferences?.some(({ uid }) => uids.includes(uid)) ?? true;
}

function recordOf(name: string, members: ApiObject, owners: readonly ApiObject[]): object {
  const ownerReferences = owners.map(({ apiVersion, kind, metadata: { name, uid } }) => ({
    apiVersion,
    kind,
    name,
    uid,
  }));
  const labels = Object.fromEntries(LABELS.map((key) => [key, members.metadata.labels?.[key]]));
  // Argo CD would prune a Secret that has the release's label, and has lost its owners.
  const annotations = { "argocd.argoproj.io/sync-options": "Prune=false" };
  const data = { [STATE]: btoa("existing") };
  const metadata = { name, labels, annotations, ownerReferences };
  return { apiVersion: "v1", kind: "Secret", metadata, immutable: owners.length > 0, data };
}

/**
 * Gets an object, or applies it. Unlike a POST, an apply creates it under a role that is limited to its name.
 * The token is read each time, because the kubelet replaces it.
 * @throws Error whose cause is the HTTP status
 */
async function call({ host, port, credentials }: Api, path: string, patch?: object): Promise<ApiObject> {
  const [token, ca] = await Promise.all(
    ["token", "ca.crt"].map((file) => readFile(`${credentials}/${file}`, "utf8")),
  );
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/apply-patch+yaml" };
  const method = patch === undefined ? "GET" : "PATCH";
  const sent = request({
    host,
    port,
    path,
    method,
    headers,
    ca,
    agent: false,
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  });
  const [response]: IncomingMessage[] = await once(sent.end(patch && JSON.stringify(patch)), "response");
  const body = await text(response);
  const { statusCode = 0 } = response;
  if (statusCode >= 300)
    throw new Error(`${method} ${path}: ${statusCode} ${body.trim()}`, { cause: statusCode });
  return JSON.parse(body);
}
