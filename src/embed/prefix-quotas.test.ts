// Tests --prefix-quotas with a real member: what a full prefix rejects, and how its tenant gets out.

import { expect, onTestFinished, test } from "vitest";
import { Client, type ClientConfig, EtcdError, op } from "#client";
import { StatusCode } from "#proto";
import { Etcd } from "./etcd.js";

const FULL = /prefix quota exceeded: "\/a\/" uses \d+ kB of 100 kB.*etcdctl quota set/;

const kB = (count: number): Uint8Array => new Uint8Array(count * 1000);

async function start(more = {}): Promise<{
  client: Client;
  url: string;
  connect(more: Partial<ClientConfig>): Client;
}> {
  const settings = {
    listenClientUrls: ["http://127.0.0.1:0"],
    listenPeerUrls: [],
    bcryptCost: 4,
    prefixQuotas: ["/*/=100kB"],
    ...more,
  };
  const etcd = await Etcd.start({ ...settings, logLevel: "error" }, { memory: true });
  onTestFinished(() => etcd.stop());
  const url = `http://127.0.0.1:${etcd.clientPort()}`;
  const connect = (more: Partial<ClientConfig>): Client => {
    const client = new Client({ endpoints: [url], ...more });
    onTestFinished(() => client.close());
    return client;
  };
  return { client: connect({}), url, connect };
}

/** Returns how many writes succeed before the quota rejects one. */
async function untilFull(write: (i: number) => Promise<unknown>): Promise<number> {
  for (let i = 0; i < 1000; i++) {
    const error = await write(i).catch((thrown: unknown) => thrown);
    if (!(error instanceof EtcdError)) continue;
    expect(error).toMatchObject({
      code: StatusCode.ResourceExhausted,
      retryable: false,
      text: expect.stringMatching(FULL),
    });
    return i;
  }
  throw new Error("no write was rejected");
}

test("a full prefix stops only itself, and works again after a delete and a compaction", async () => {
  const { client } = await start();
  const { kv } = client;
  expect(await untilFull((i) => kv.put(`/a/${i}`, kB(10)))).toBe(9);
  await kv.put("/b/1", kB(90));
  await kv.put("elsewhere", kB(500));
  expect((await client.maintenance.alarms()).alarms).toEqual([]);
  const { header } = await kv.txn({ success: [op.delete("/a/0"), op.get("/a/1")] });
  await expect(kv.put("/a/new", kB(10))).rejects.toThrow(FULL);
  await kv.compact(header.revision, { physical: true });
  await kv.put("/a/new", kB(10));
});

test("each kind of runaway leaves the reserve that the way out needs", async () => {
  const { kv } = (await start()).client;
  await kv.put("/a/leader", kB(0.5));
  await kv.put("/a/object", kB(10));
  await untilFull(() => kv.put("/a/loop", kB(1)));
  const locks = await untilFull((i) => kv.put(`/a/lock${i}`, kB(0.25)));
  expect(locks).toBeGreaterThan(40);
  await expect(kv.put("/a/object", kB(10.3))).rejects.toThrow(FULL);
  expect(await untilFull(() => kv.put("/a/object", kB(10.2)))).toBe(2);
  for (let i = 0; i < 10; i++) await kv.put("/a/leader", kB(0.5));
  expect(await untilFull((i) => kv.put(`/a/lock${i % locks}`, kB(0.25)))).toBeGreaterThan(30);
});

test("a prefix that new keys have filled still takes an update that grows a value", async () => {
  const { kv } = (await start()).client;
  await untilFull((i) => kv.put(`/a/${i}`, kB(10)));
  await kv.put("/a/0", kB(30));
});

test("a loop over many large objects leaves room for a leader's renewals", async () => {
  const { kv } = (await start()).client;
  await kv.put("/a/leader", kB(0.5));
  const objects = await untilFull((i) => kv.put(`/a/${i}`, kB(5)));
  await untilFull((i) => kv.put(`/a/${i % objects}`, kB(5)));
  expect(await untilFull(() => kv.put("/a/leader", kB(0.5)))).toBeGreaterThan(10);
});

test.each([260, 2000, 20_000, 90_000])(
  "objects of %i bytes that fill a prefix can all be marked and deleted without a compaction",
  async (bytes) => {
    const { kv } = (await start()).client;
    const keyOf = (i: number): string => `/a/reports.example.com/default/report-${i}`;
    await kv.put("/a/leader", kB(0.5));
    const objects = await untilFull((i) => kv.put(keyOf(i), new Uint8Array(bytes)));
    for (let i = 0; i < objects; i++) {
      await kv.put(keyOf(i), new Uint8Array(bytes + 80));
      await kv.delete(keyOf(i));
    }
    await kv.put("/a/leader", kB(0.5));
    expect((await kv.get("/a/", { prefix: true })).count).toBe(1);
  },
);

test.each([
  { quotaBackendBytes: 4.8e6, reachesMin: 1.7 },
  { quotaBackendBytes: 7e6, reachesMin: 2.7 },
])(
  "the reserve of a 2 MB prefix takes what a space quota of $quotaBackendBytes has to spare",
  async ({ quotaBackendBytes, reachesMin }) => {
    const { client } = await start({ prefixQuotas: ["/*/=2MB"], quotaBackendBytes });
    const { kv } = client;
    await kv.put("/a/leader", kB(0.5));
    // The second round reuses the free pages of a file that is nearly as large as the quota.
    for (const round of [1, 2]) {
      let puts = 0;
      const fill = async (): Promise<never> => {
        for (; ; puts++) await kv.put(`/a/objects/${puts % 40}`, kB(20));
      };
      await expect(fill(), `round ${round}`).rejects.toThrow("prefix quota exceeded");
      expect(puts * 20e3).toBeGreaterThan(reachesMin * 2e6);
      await kv.put("/a/leader", kB(0.5));
      if (round === 1) for (let i = 0; i < 40; i++) await kv.put(`/b/${i}`, kB(20));
      await kv.delete("/b/", { prefix: true });
      const { header } = await kv.delete("/a/objects/", { prefix: true });
      await kv.compact(header.revision, { physical: true });
      await expect.poll(async () => (await client.maintenance.status()).dbSizeInUse).toBeLessThan(1e6);
    }
    expect((await client.maintenance.alarms()).alarms).toEqual([]);
  },
);

test("objects that keep growing cannot fill the reserve for their deletion with live data", async () => {
  const { kv } = (await start()).client;
  await kv.put("/a/leader", kB(0.5));
  await untilFull((i) => kv.put(`/a/${i}`, kB(1)));
  for (let grown = 0, more = 1; more > 0; grown += more) {
    more = await untilFull((i) => kv.put(`/a/${grown + i}`, kB(2.5)));
    await kv.compact((await kv.put("elsewhere", "")).header.revision, { physical: true });
  }
  expect(await untilFull((i) => kv.put(`/a/${i}`, kB(2.6)))).toBeGreaterThan(3);
  expect(await untilFull(() => kv.put("/a/leader", kB(0.5)))).toBeGreaterThan(10);
});

test("writes in flight count, and a failed one leaves no charge", async () => {
  const { kv } = (await start()).client;
  await expect(kv.put("/a/x", kB(90), { lease: 7n })).rejects.toThrow("lease not found");
  const burst = await Promise.allSettled(Array.from({ length: 200 }, (_, i) => kv.put(`/a/${i}`, kB(2))));
  expect(burst.filter(({ status }) => status === "fulfilled").length).toBeOneOf([43, 44]);
});

test("a transaction is charged for its larger branch, with nested and kept values", async () => {
  const { kv } = (await start()).client;
  const [one, two] = [op.put("/a/1", kB(95)), op.put("/a/2", kB(10))];
  await expect(kv.txn({ failure: [one, op.txn({ success: [two] })] })).rejects.toThrow("uses 0 B of 100 kB");
  await kv.txn({ success: [one], failure: [one] });
  const keep = (): Promise<unknown> => kv.put("/a/1", "", { ignoreValue: true });
  expect(await untilFull(keep)).toBe(1);
});

test("JSON, locks and elections meet the quota too", async () => {
  const { client, url } = await start();
  const post = (path: string, body: object): Promise<Response> =>
    fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  await client.kv.put("/a/1", kB(99.7));
  const [name, value] = [btoa("/a/x"), btoa("v".repeat(999))];
  const put = await post("kv/put", { key: name, value });
  expect([put.status, await put.text()]).toEqual([429, expect.stringContaining("prefix quota exceeded")]);
  const campaign = await post("election/campaign", { name, value });
  expect([campaign.status, await campaign.text()]).toEqual([
    429,
    expect.stringContaining("prefix quota exceeded"),
  ]);
  expect((await post("lock/lock", { name })).status).toBe(200);
});

test("a stranger learns nothing, and a tenant cannot raise its own limit", async () => {
  const { client, connect } = await start();
  for (const name of ["root", "a", "b"]) {
    await client.auth.addUser(name, "pw");
    await client.auth.addRole(name);
    await client.auth.grantRole(name, name);
    await client.auth.grantPermission(name, "readwrite", `/${name}/`, { prefix: true });
  }
  await client.auth.enable();
  const [root, a, b] = ["root", "a", "b"].map((username) => connect({ username, password: "pw" }).kv);
  await a.put("/a/1", kB(90));
  await expect(b.put("/a/2", kB(90))).rejects.toThrow("permission denied");
  await expect(b.txn({ success: [op.put("/a/2", kB(90))] })).rejects.toThrow("permission denied");
  await expect(a.put("etcd-ts/quota//a/", "1GB")).rejects.toThrow("permission denied");
  for (const ignored of ["lots", "1kB"]) {
    await root.put("etcd-ts/quota//a/", ignored);
    await expect(root.put("/a/2", kB(90))).rejects.toThrow(FULL);
  }
  await root.put("etcd-ts/quota//a/", "1 MB\n");
  await a.put("/a/2", kB(90));
});

test("a bad pattern prevents the start", async () => {
  await expect(Etcd.start({ prefixQuotas: ["/a/*=1MB"] }, { memory: true })).rejects.toThrow(
    'invalid --prefix-quotas "/a/*=1MB": * must',
  );
});
