// `etcdctl check formed`, which a Job of the Helm chart runs after the install. It waits until a member is ready, and
// then records in a Secret that the cluster exists. The pods read that Secret as --initial-cluster-state, so they
// form no second, empty cluster after the loss of all volumes. Like the chart's other commands, it has no flags.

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
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = context.host.env;
  if (!host || !port) throw badArgs(USAGE);
  const api = { host, port, credentials };
  const signal = context.host.interrupted();
  const deadlineMs = performance.now() + WAIT_MS;
  let [isFormed, logged] = [false, ""];
  while (!signal.aborted) {
    try {
      isFormed ||= await hasReadyPod(api, `/apis/apps/v1/namespaces/${namespace}/statefulsets/${set}`);
      if (isFormed) {
        const patch = { stringData: { "initial-cluster-state": "existing" } };
        await call(api, `/api/v1/namespaces/${namespace}/secrets/${secret}`, patch);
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

async function hasReadyPod(api: Api, path: string): Promise<boolean> {
  const { status }: { status?: { readyReplicas?: number } } = JSON.parse(await call(api, path));
  return (status?.readyReplicas ?? 0) > 0;
}

/** Gets an object, or patches it. The token is read each time, because the kubelet replaces it. */
async function call({ host, port, credentials }: Api, path: string, patch?: object): Promise<string> {
  const [token, ca] = await Promise.all(
    ["token", "ca.crt"].map((file) => readFile(`${credentials}/${file}`, "utf8")),
  );
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/merge-patch+json" };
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
  if (response.statusCode !== 200)
    throw new Error(`${method} ${path}: ${response.statusCode} ${body.trim()}`);
  return body;
}
