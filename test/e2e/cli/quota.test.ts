// `etcdctl quota` and the metrics of quotas, on a cluster of three with users.

import { afterAll, beforeAll, expect, test } from "vitest";
import { rawBytes } from "#base";
import { op } from "#client";
import { metricsIn } from "#diagnosis";
import { Etcd, type EtcdCluster } from "#embed";
import { type Outcome, runOurs } from "./in-process.js";

const ODD = '/$(id)"\n\x1b\udcff/';

let cluster: EtcdCluster;

function run(user: string, line: string, member = 0): Promise<Outcome> {
  const env = {
    ETCDCTL_ENDPOINTS: cluster.endpoints[member],
    ETCDCTL_USER: `${user}:pw`,
    ETCDCTL_COMMAND_TIMEOUT: "60s",
    ETCDCTL_DIAL_TIMEOUT: "60s",
  };
  return runOurs({ args: line.split(" "), env });
}

beforeAll(async () => {
  cluster = await Etcd.cluster(3, { memory: true, settings: { bcryptCost: 4, prefixQuotas: ["/*/=10kB"] } });
  const { auth, kv } = cluster.client();
  await kv.put("/shop/1", "x".repeat(9000));
  await kv.put(rawBytes(ODD), "x".repeat(5000));
  await kv.txn({ success: Array.from({ length: 30 }, (_, i) => op.put(`/${i}/`, "")) });
  await auth.addRole("shop");
  await auth.grantPermission("shop", "readwrite", "/shop/", { prefix: true });
  for (const name of ["root", "shop"]) {
    await auth.addUser(name, "pw");
    await auth.grantRole(name, name);
  }
  await auth.enable();
});
afterAll(() => cluster?.stop());

test("a limit is raised and reset without a restart", async () => {
  const put = (key: string): Promise<Outcome> => run("shop", `put /shop/${key} ${"x".repeat(2000)}`, 1);
  expect((await put("2")).stderr).toContain('"/shop/" uses 9.3 kB of 10 kB');
  expect((await run("shop", "quota set /shop/ 1MB")).stderr).toContain("permission denied");
  expect((await run("root", "quota set /shop/ 0.5 MB")).stdout).toBe("/shop/ may now use 500 kB.\n");
  expect((await put("2")).stdout).toBe("OK\n");
  await expect
    .poll(async () => (await run("root", "quota list")).stdout)
    .toMatch(/\/shop\/\W+12 kB\W+500 kB \(raised\)\W+2 %\W+1 /);
  expect((await run("root", "quota reset /shop/", 1)).stdout).toContain("--prefix-quotas again");
  expect((await put("3")).stderr).toContain("of 10 kB");
  expect((await run("root", "quota set /empty/ 1Gi")).code).toBe(0);
});

test("a tenant sees only its own prefix", async () => {
  const rows: { prefix: string }[] = JSON.parse((await run("shop", "quota list -w json")).stdout);
  expect(new Set(rows.map(({ prefix }) => prefix))).toEqual(new Set(["/shop/"]));
  expect((await run("shop", "quota set /1/ 1kB")).stderr).toContain("you may not read it");
});

test("an odd prefix stays text, and only the fullest prefixes have metrics", async () => {
  const word = String.raw`$'/$(id)"\x0a\x1b\xff/'`;
  expect((await run("root", `quota set ${ODD} 20kB`)).stdout).toContain(word);
  expect((await run("root", "quota list")).stdout).toContain(word);
  const page = await fetch(`http://${cluster.endpoints[0].replace("http://", "")}/metrics`);
  const limits = metricsIn(await page.text()).etcd_server_prefix_quota_limit_bytes;
  expect(limits).toHaveLength(20);
  expect(limits[1]).toEqual({ labels: { prefix: String.raw`/$(id)\"\n\x1b\xff/` }, value: 20_000 });
});

test.each([
  ["/shop 1MB", "with its final slash"],
  ["/shop/deeper/ 1MB", "has no quota"],
  ["/*/ 1MB", "without wildcards"],
  ["/shop/ 5kB", "already allows 10 kB"],
  ["/shop/ lots", "is not a number of bytes"],
  ["/shop/", "needs a prefix and a size"],
])("quota set %s is rejected", async (args, cause) => {
  const { code, stderr } = await run("root", `quota set ${args}`);
  expect([code === 0, stderr]).toEqual([false, expect.stringContaining(cause)]);
});
