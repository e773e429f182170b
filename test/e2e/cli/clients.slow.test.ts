// `etcdctl top --clients` and `etcdctl throttle` on a cluster of three with users.

import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { Client } from "#client";
import { Etcd, type EtcdCluster } from "#embed";
import { until } from "#testing";
import type { Report } from "../../../src/cli/etcdctl/clients/reports.js";
import { type Outcome, runOurs } from "./in-process.js";

let cluster: EtcdCluster;

function clientOf(username: string, member: number): Client {
  return cluster.client({ endpoints: [cluster.endpoints[member]], username, password: "pw" });
}

function run(user: string, line: string): Promise<Outcome> {
  const env = {
    ETCDCTL_ENDPOINTS: cluster.endpoints[0],
    ETCDCTL_USER: `${user}:pw`,
    ETCDCTL_COMMAND_TIMEOUT: "60s",
  };
  return runOurs({ args: line.split(" "), env });
}

async function reports(user: string, line = "top --clients --count 1"): Promise<Report[]> {
  const { stdout, stderr } = await run(user, `${line} -w json`);
  expect(stderr).toBe("");
  return JSON.parse(stdout);
}

async function metric(member: number, name: string): Promise<number> {
  const page = await (
    await fetch(`http://${cluster.endpoints[member].replace("http://", "")}/metrics`)
  ).text();
  return Number(new RegExp(`^${name} (.*)$`, "m").exec(page)?.[1]);
}

beforeAll(async () => {
  const settings = { bcryptCost: 4, clientLimits: ["user=carol;bytes=1MB"] };
  cluster = await Etcd.cluster(3, { memory: true, settings });
  const { auth } = cluster.client();
  await auth.addRole("all");
  await auth.grantPermission("all", "readwrite", "/", { prefix: true });
  for (const name of ["root", "alice", "bob"]) {
    await auth.addUser(name, "pw");
    await auth.grantRole(name, name === "root" ? "root" : "all");
  }
  await auth.enable();
});
afterAll(() => cluster?.stop());

test("top --clients names user, method and prefix, and counts watchers and leases", async () => {
  const alice = clientOf("alice", 1);
  const leases = [await alice.lease.grant(600), await alice.lease.grant(600)];
  await alice.lease.revoke(leases[0].id);
  await alice.watch.create("/other", { createdNotify: true })[Symbol.asyncIterator]().next();
  const load = () =>
    Promise.all(Array.from({ length: 50 }, (_, i) => alice.kv.put(`/jobs/mail/${i}`, "x".repeat(1000))));
  const heaviest = async (user: string) => (await Promise.all([load(), reports(user)]))[1][1].clients[0];
  await until(async () => (await heaviest("root")).activities.some(({ method }) => method === "Put"));
  const client = await heaviest("root");
  expect(client).toMatchObject({
    user: "alice",
    address: "127.0.0.1",
    connections: 1,
    watchers: 1,
    leases: 1,
  });
  const puts = client.activities.find(({ method }) => method === "Put")!;
  expect(puts.keyPrefix).toBe("/jobs/mail/");
  expect(puts.receivedBytes / puts.requests).toBeCloseTo(1018, -1);
  expect(puts.cpuMs).toBeGreaterThan(0);
  expect((await run("root", "top --clients --count 1")).stdout).toMatch(/alice\W+127\.0\.0\.1\W+1\W+1\W+1\W/);
  alice.close();
});

test("a user other than root sees only itself, and may not throttle", async () => {
  await clientOf("alice", 0).kv.put("/private/a", "");
  const seen = await reports("bob");
  expect(new Set(seen.flatMap(({ clients }) => clients.map(({ user }) => user)))).toEqual(new Set(["bob"]));
  expect(seen.flatMap(({ limits }) => limits)).toEqual([]);
  const denied = await run("bob", "throttle user alice --requests 1");
  expect([denied.code, denied.stderr]).toEqual([1, expect.stringContaining("permission denied")]);
});

test("a throttled user waits on every member, is rejected only with a full queue, and goes on when the limit is lifted", async () => {
  const { stdout } = await run("root", "throttle user bob --bytes 1 --for 1h");
  expect(stdout).toBe('The user "bob" is limited to 1 B/s per member for 1h0m0s.\n');
  // The throttle is stored in the database.
  await cluster.kill(2);
  await cluster.restart(2);
  await until(async () =>
    (await reports("root", "throttle list")).every(({ limits }) => limits.length === 2),
  );
  const lease = await clientOf("root", 0).lease.grant(600);
  const bobs = [0, 1, 2].map((member) => clientOf("bob", member));
  // These use up the rate for hours.
  for (const bob of bobs) await bob.kv.put("/big", "x".repeat(10_000));
  const put = (bob: Client) => bob.kv.put("/k", "", { timeoutMs: 100_000 }).then(() => "done", String);
  const waiting = [put(bobs[0]), put(bobs[1]), ...Array.from({ length: 1000 }, () => put(bobs[2]))];
  for (const [member, count] of [1, 1, 1000].entries())
    await until(async () => (await metric(member, "etcd_server_throttled_requests_total")) === count);
  expect(await put(bobs[2])).toContain("etcdserver: too many requests");
  expect(await bobs[2].lease.keepAliveOnce(lease.id)).toMatchObject({ ttl: 600 });
  await bobs[2].maintenance.status();
  expect((await clientOf("alice", 2).kv.get("/k")).kvs).toEqual([]);
  expect((await run("root", "throttle list")).stdout).toMatch(
    /user=carol\W+1\.0 MB\/s\W+permanent.*user=bob/s,
  );
  expect((await run("root", "throttle user bbo --lift")).stderr).toContain("still in force: user=bob");
  expect((await run("root", "throttle user bob --lift")).stderr).toBe("");
  expect(new Set(await Promise.all(waiting))).toEqual(new Set(["done"]));
});

test("lifting a throttle names the permanent limit that stays in force", async () => {
  const { stdout } = await run("root", "throttle user carol --lift");
  expect(stdout).toMatch(/stay in force.*user=carol\W+1\.0 MB\/s\W+permanent/s);
  expect((await run("root", "throttle user bob --lift")).stdout).toContain("is not throttled any more");
});

test("endpoint health and doctor do not take a throttle of their address for a fault of the member", async () => {
  await run("root", "throttle address 127.0.0.1 --bytes 1 --for 1h");
  onTestFinished(async () => void (await run("root", "throttle address 127.0.0.1 --lift")));
  // This uses up the allowance for a quarter of an hour.
  await clientOf("alice", 0).kv.put("/large", "x".repeat(1000));
  expect(await run("root", "endpoint health")).toMatchObject({ code: 0 });
  const { findings } = JSON.parse(
    (await run("root", "doctor -w json --patience 0s --compare-data=false")).stdout,
  );
  expect(findings).not.toContainEqual(expect.objectContaining({ alert: "EtcdMemberStalled" }));
});

test("the throttle of an address expires by itself, and releases its calls", async () => {
  const alice = clientOf("alice", 0);
  await run("root", "throttle address 127.0.0.1 --bytes 1 --for 500ms");
  for (let i = 0; i < 2; i++) await alice.kv.put("/big", "x".repeat(10_000), { timeoutMs: 100_000 });
  await until(async () => (await metric(0, "etcd_server_client_limits")) === 1);
});

test.each([
  ["throttle user bob", "give --requests, --bytes or both"],
  ["throttle user bob --requests 1 --lift", "--lift alone"],
  ["throttle user bob --bytes lots", "such as 500KB"],
  ["throttle user bob --requests 1 --for 0s", "--for must be greater than 0"],
  ["throttle user bob --requests 1 --for 9999h", "--client-limits sets permanent limits"],
  ["throttle address 10.0.0.1:2379 --requests 1", "without a port"],
])("%s is rejected", async (line, reason) => {
  const { code, stderr } = await run("root", line);
  expect([code > 0, stderr]).toEqual([true, expect.stringContaining(reason)]);
});

test.each([
  ["user Root", true],
  ["address 0.0.0.0", true],
  ["user root", false],
  ["address ::ffff:7f00:1", false],
  ["user *", false],
])("throttle %s warns that it matches no client: %s", async (client, warns) => {
  const { code, stderr } = await run("root", `throttle ${client} --requests 1000`);
  await run("root", `throttle ${client} --lift`);
  expect([code, stderr.includes("may match no client")]).toEqual([0, warns]);
});
