// Two Kubernetes control planes share three members with --prefix-quotas. One of them runs away, and then a custom
// resource of the other does. Each runaway that creates objects sends more than the whole database holds.

import { expect, onTestFinished, test } from "vitest";
import { runOurs } from "../../e2e/cli/in-process.js";
import { eventually, TestCluster } from "../../support/index.js";
import type { Api } from "../kubernetes/api.js";
import { keepWorking, NAMESPACES, runAway } from "./clients.js";
import { startControlPlane } from "./control-plane.js";

const DATABASE_BYTES = 24e6;
const FLAGS = [
  "--prefix-quotas=/*/=3MB,/calm/*/=1MB",
  `--quota-backend-bytes=${DATABASE_BYTES}`,
  "--auto-compaction-retention=20s",
];
const LARGE = "x".repeat(100_000);
const FLOOD_CALLS = (1.25 * DATABASE_BYTES) / LARGE.length;
const LEADERSHIP = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager";

const WIDGETS = {
  metadata: { name: "widgets.example.com" },
  spec: {
    group: "example.com",
    scope: "Cluster",
    names: { plural: "widgets", kind: "Widget" },
    versions: [
      {
        name: "v1",
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: "object", properties: { text: { type: "string" } } } },
      },
    ],
  },
};

test("a runaway stops only its own prefix, and gets out without an operator", {
  timeout: 900_000,
}, async () => {
  const cluster = await TestCluster.start(["process", "process", "process"], FLAGS);
  onTestFinished(() => cluster.destroy());
  const etcdctl = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runOurs({
      args,
      env: { ETCDCTL_ENDPOINTS: cluster.endpoints.join() },
    });
    expect(code, stderr).toBe(0);
    return stdout;
  };
  const showFullest = async (): Promise<void> => {
    const [{ prefix, usedBytes, limitBytes }] = JSON.parse(await etcdctl("quota", "list", "-w", "json"));
    console.log(`${prefix} uses ${usedBytes} of ${limitBytes} bytes`);
  };
  const [wild, calm] = await Promise.all(
    ["/wild", "/calm"].map((prefix) => startControlPlane(cluster.endpoints, prefix)),
  );
  const stopNeighbor = keepWorking(calm.api, async () => expect(await etcdctl("alarm", "list")).toBe(""));

  await wild.api.call("POST", NAMESPACES, { metadata: { name: "app" } });
  await deploy(wild.api, "app");
  const maps = `${NAMESPACES}/app/configmaps`;
  await wild.api.call("POST", maps, { metadata: { name: "loop" } });
  const map = { metadata: { generateName: "map-" }, data: { text: LARGE } };
  await runAway("/wild/", FLOOD_CALLS, 0, () => wild.api.call("POST", maps, map));
  await showFullest();
  // A small value competes with the renewals of leadership for the reserve.
  await runAway("/wild/", 600, 30_000, (i) =>
    wild.api.call("PUT", `${maps}/loop`, { metadata: { name: "loop" }, data: { text: `${i}`.padEnd(3000) } }),
  );
  await showFullest();
  await renewsLeadership(wild.api);

  const deletedMs = performance.now();
  await wild.api.call("DELETE", `${NAMESPACES}/app`);
  await eventually(
    "the namespace is gone",
    async () => (await countOf(wild.api, `${NAMESPACES}?fieldSelector=metadata.name=app`)) === 0,
  );
  const half = { ...map, data: { text: LARGE.repeat(5) } };
  await eventually("a compaction frees the quota", () =>
    wild.api.call("POST", `${NAMESPACES}/default/configmaps`, half),
  );
  await deploy(wild.api, "default");
  console.log(`/wild/ works again ${Math.round((performance.now() - deletedMs) / 1000)} s after the delete`);
  expect(calm.apiServer.log + calm.controllerManager.log).not.toMatch(/(quota|space) exceeded/);

  await calm.api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", WIDGETS);
  const widgets = "/apis/example.com/v1/widgets";
  await eventually("widgets are served", () => calm.api.call("GET", widgets));
  const widget = {
    apiVersion: "example.com/v1",
    kind: "Widget",
    metadata: { generateName: "w-" },
    text: LARGE,
  };
  await runAway("/calm/example.com/", FLOOD_CALLS, 0, () => calm.api.call("POST", widgets, widget));
  await showFullest();
  await deploy(calm.api, "default");
  await renewsLeadership(calm.api);

  expect(await stopNeighbor()).toEqual([]);
  for (const { controllerManager } of [wild, calm])
    expect(controllerManager.hasEnded, controllerManager.log).toBe(false);
});

/** Creates a Deployment, and waits until the controllers have created its pods. */
async function deploy(api: Api, namespace: string): Promise<void> {
  const labels = { app: "web" };
  const template = { metadata: { labels }, spec: { containers: [{ name: "web", image: "web" }] } };
  const spec = { replicas: 10, selector: { matchLabels: labels }, template };
  await api.call("POST", `/apis/apps/v1/namespaces/${namespace}/deployments`, {
    metadata: { name: "web" },
    spec,
  });
  await eventually(
    "the pods exist",
    async () => (await countOf(api, `${NAMESPACES}/${namespace}/pods`)) === spec.replicas,
  );
}

async function countOf(api: Api, path: string): Promise<number> {
  return (await api.call<{ items: unknown[] }>("GET", path)).items.length;
}

async function renewsLeadership(api: Api): Promise<void> {
  const renewedAt = async (): Promise<string> =>
    (await api.call<{ spec: { renewTime: string } }>("GET", LEADERSHIP)).spec.renewTime;
  const before = await renewedAt();
  await eventually("the leader renews", async () => (await renewedAt()) !== before, 10_000);
}
