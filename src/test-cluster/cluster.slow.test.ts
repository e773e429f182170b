// Tests three members in one process, over real sockets: they elect a leader, survive the loss of a member,
// and add a fourth.

import { cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { Panic } from "#base";
import { Client } from "#client";
import { hexId, Membership, memberIdOf } from "#cluster";
import { defaultConfig, type EtcdConfig } from "#config";
import { ZapShapedLogger } from "#observability";
import { sha1 } from "#server";
import { freePort, until } from "#testing";
import { Authority } from "../../test/e2e/client/certificates.js";
import { Etcd } from "../embed/etcd.js";

const open: { close(): Promise<void> | void }[] = [];

afterEach(async () => {
  for (const one of open.splice(0).reverse()) await one.close();
});

function start(name: string, peerUrl: string, more: Partial<EtcdConfig>, memory = true): Promise<Etcd> {
  const logger = new ZapShapedLogger("error", "json", { write: () => {} });
  const config: Partial<EtcdConfig> = {
    name,
    listenPeerUrls: [peerUrl],
    initialAdvertisePeerUrls: [peerUrl],
    listenClientUrls: ["http://127.0.0.1:0"],
    strictReconfigCheck: false,
    ...more,
  };
  return Etcd.start(config, { memory, logger });
}

test.each(["unix", "unixs"])("members find each other at %s:// URLs", async (scheme) => {
  const root = mkdtempSync(join(tmpdir(), "etcd-unix-"));
  open.push({ close: () => rmSync(root, { recursive: true, force: true }) });
  const urls = ["a", "b"].map((name) => `${scheme}://${root}/${name}.sock`);
  const initialCluster = `a=${urls[0]},b=${urls[1]}`;
  const peerTls = { ...defaultConfig().peerTls, autoTls: scheme === "unixs" };
  const members = await Promise.all(
    ["a", "b"].map((name, i) => start(name, urls[i], { initialCluster, peerTls, dataDir: join(root, name) })),
  );
  for (const member of members) open.push({ close: () => member.stop() });
  const client = new Client({ endpoints: members.map((member) => `127.0.0.1:${member.clientPort()}`) });
  open.push(client);
  await client.kv.put("k", "1");
  expect((await client.kv.get("k")).count).toBe(1);
});

test.each(["client", "peer"])(
  "an unreadable database stops the member, not the application, when a %s reads it",
  async (who) => {
    const peerUrl = `http://127.0.0.1:${await freePort()}`;
    const errors: unknown[] = [];
    const config = { listenPeerUrls: [peerUrl], listenClientUrls: ["http://127.0.0.1:0"] };
    const logger = new ZapShapedLogger("error", "json", { write: () => {} });
    const member = await Etcd.start(config, { memory: true, logger, onFatal: (error) => errors.push(error) });
    open.push({ close: () => member.stop() });
    const broken = new Panic("the disk refuses to read");
    const read = vi.spyOn(Membership.prototype, "storageVersion", "get").mockImplementation(() => {
      throw broken;
    });
    open.push({ close: () => read.mockRestore() });
    const url = who === "client" ? `http://127.0.0.1:${member.clientPort()}` : peerUrl;
    // The member may answer that it failed, or cut the connection.
    await fetch(`${url}/version`).catch(() => undefined);
    await until(() => errors.length > 0);
    expect(errors).toEqual([broken]);
  },
);

test("a cluster survives the loss of its leader, and accepts a new member", async () => {
  const names = ["a", "b", "c", "d"];
  const urls: string[] = [];
  for (const _ of names) urls.push(`http://127.0.0.1:${await freePort()}`);
  const initialCluster = names
    .slice(0, 3)
    .map((name, i) => `${name}=${urls[i]}`)
    .join(",");
  const members = await Promise.all([0, 1, 2].map((i) => start(names[i], urls[i], { initialCluster })));
  for (const member of members) open.push({ close: () => member.stop() });
  const clientOf = (member: Etcd): Client => {
    const client = new Client({ endpoints: [`127.0.0.1:${member.clientPort()}`] });
    open.push(client);
    return client;
  };
  const clients = members.map(clientOf);
  await clients[0].kv.put("k", "1");
  for (const client of clients) expect((await client.kv.get("k")).kvs).toHaveLength(1);

  const { leader } = await clients[0].maintenance.status();
  const { header } = await clients[0].kv.get("k");
  const leading =
    header.memberId === leader ? 0 : (await clients[1].kv.get("k")).header.memberId === leader ? 1 : 2;
  await members[leading].stop();
  const rest = clients.filter((_, i) => i !== leading);
  await rest[0].kv.put("k", "2");
  const { id } = await rest[1].lease.grant(60);
  for (const client of rest) expect((await client.lease.timeToLive(id)).grantedTtl).toBe(60);

  await rest[0].cluster.add([urls[3]]);
  const joined = await start("d", urls[3], {
    initialClusterState: "existing",
    initialCluster: `${initialCluster},d=${urls[3]}`,
  });
  open.push({ close: () => joined.stop() });
  expect((await clientOf(joined).kv.get("k")).kvs[0].version).toBe(2);
});

test("members know each other after all founding members have been replaced in turn", async () => {
  const urls: string[] = [];
  for (let i = 0; i < 6; i++) urls.push(`http://127.0.0.1:${await freePort()}`);
  const listed = (from: number, to: number): string =>
    urls
      .slice(from, to)
      .map((url, i) => `m${from + i}=${url}`)
      .join(",");
  const members = await Promise.all(
    [0, 1, 2].map((i) => start(`m${i}`, urls[i], { initialCluster: listed(0, 3) })),
  );
  open.push({ close: () => Promise.all(members.map((member) => member.stop())).then(() => {}) });
  for (let old = 0; old < 3; old++) {
    await members[old + 1].client().cluster.add([urls[old + 3]]);
    const joining = { initialClusterState: "existing", initialCluster: listed(old, old + 4) } as const;
    members.push(await start(`m${old + 3}`, urls[old + 3], joining));
    const { header } = await members[old].client().maintenance.status();
    await members[old + 1].client().cluster.remove(header.memberId);
    await members[old].stop();
  }
  for (const member of members.slice(3)) {
    const connected = async (): Promise<number> => {
      const metrics = await (await fetch(`http://127.0.0.1:${member.clientPort()}/metrics`)).text();
      return metrics.match(/^etcd_network_active_peers.* 1$/gm)?.length ?? 0;
    };
    await expect.poll(connected).toBe(2);
  }
  await members[5].stop();
  for (const member of members.slice(3, 5)) await member.client().kv.put("k", "v");
});

test("a learner serves its own status and backups, rejects everything else, and reports that it is not ready", async () => {
  const urls = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const initialCluster = `a=${urls[0]}`;
  const first = await start("a", urls[0], { initialCluster });
  open.push({ close: () => first.stop() });
  const client = new Client({ endpoints: [`127.0.0.1:${first.clientPort()}`] });
  open.push(client);
  await client.cluster.add([urls[1]], { learner: true });
  const joining = {
    initialClusterState: "existing",
    initialCluster: `${initialCluster},b=${urls[1]}`,
  } as const;
  const learner = await start("b", urls[1], joining);
  open.push({ close: () => learner.stop() });
  const reader = new Client({ endpoints: [`127.0.0.1:${learner.clientPort()}`] });
  open.push(reader);
  let bytes = 0;
  for await (const { blob } of reader.maintenance.snapshot()) bytes += blob.length;
  expect(bytes % 512).toBe(32);
  expect((await reader.maintenance.status()).isLearner).toBe(true);
  expect((await reader.kv.get("k", { serializable: true })).kvs).toEqual([]);
  for (const call of [reader.kv.get("k"), reader.maintenance.alarms()])
    await expect(call).rejects.toThrow("etcdserver: rpc not supported for learner");
  const http = `http://127.0.0.1:${learner.clientPort()}`;
  for (const path of ["lock/lock", "election/leader"]) {
    const refused = await fetch(`${http}/v3/${path}`, { method: "POST", body: '{"name":"YQ=="}' });
    expect(await refused.json()).toEqual({ code: 9, message: "etcdserver: rpc not supported for learner" });
  }
  const ready = await fetch(`${http}/readyz/non_learner`);
  expect(await ready.text()).toBe("[-]non_learner failed: not supported for learner\n\n");
});

test("a member continues alone with its data when the others are lost and a new cluster is forced", async () => {
  const root = mkdtempSync(join(tmpdir(), "etcd-force-"));
  open.push({ close: () => rmSync(root, { recursive: true, force: true }) });
  const urls = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const initialCluster = `a=${urls[0]},b=${urls[1]}`;
  const dataDir = join(root, "a");
  const pair = await Promise.all([
    start("a", urls[0], { initialCluster, dataDir }, false),
    start("b", urls[1], { initialCluster }),
  ]);
  const client = new Client({ endpoints: [`127.0.0.1:${pair[0].clientPort()}`] });
  await client.kv.put("k", "v");
  await client.close();
  await Promise.all(pair.map((member) => member.stop()));

  const alone = await start("a", urls[0], { initialCluster, dataDir, forceNewCluster: true }, false);
  open.push({ close: () => alone.stop() });
  const again = new Client({ endpoints: [`127.0.0.1:${alone.clientPort()}`] });
  open.push(again);
  await again.kv.put("k", "w");
  expect((await again.kv.get("k")).kvs[0].version).toBe(2);
  expect((await again.cluster.list()).members.map(({ name }) => name)).toEqual(["a"]);
});

test("a member finds its peers through a discovery cluster", async () => {
  const registry = await start("registry", `http://127.0.0.1:${await freePort()}`, {});
  open.push({ close: () => registry.stop() });
  const endpoint = `http://127.0.0.1:${registry.clientPort()}`;
  const client = new Client({ endpoints: [endpoint] });
  open.push(client);
  await client.kv.put("/_etcd/registry/t/_config/size", "2");
  const discovery = { ...defaultConfig().discovery, token: "t", endpoints: [endpoint] };
  const urls = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const pair = await Promise.all(urls.map((url, i) => start(`m${i}`, url, { discovery })));
  for (const member of pair) open.push({ close: () => member.stop() });
  const first = new Client({ endpoints: [`127.0.0.1:${pair[0].clientPort()}`] });
  open.push(first);
  expect((await first.cluster.list()).members).toHaveLength(2);
  await expect(start("late", `http://127.0.0.1:${await freePort()}`, { discovery })).rejects.toThrow(
    "discovery: cluster is full",
  );
  // It has not registered.
  expect((await client.kv.get("/_etcd/registry/t/members/", { prefix: true })).kvs).toHaveLength(2);
});

test("a member waits for a discovery cluster that is down, where it may be registered under an earlier name", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-registry-"));
  open.push({ close: () => rmSync(dataDir, { recursive: true, force: true }) });
  const listenClientUrls = [`http://127.0.0.1:${await freePort()}`];
  const registryUrl = `http://127.0.0.1:${await freePort()}`;
  const startRegistry = (): Promise<Etcd> =>
    start("registry", registryUrl, { listenClientUrls, dataDir }, false);
  const url = `http://127.0.0.1:${await freePort()}`;
  const registry = await startRegistry();
  const { kv } = registry.client();
  await kv.put("/_etcd/registry/t/_config/size", "1");
  await kv.put(`/_etcd/registry/t/members/${hexId(memberIdOf([url], "t", sha1))}`, `typo=${url}`);
  await registry.stop();

  const discovery = { ...defaultConfig().discovery, token: "t", endpoints: listenClientUrls };
  const warn = vi.spyOn(ZapShapedLogger.prototype, "warn");
  const joining = start("m1", url, { discovery: { ...discovery, requestTimeoutMs: 200 } });
  const ended = joining.then(
    () => "started",
    (error: unknown) => String(error),
  );
  await until(() => warn.mock.calls.some(([text]) => text === "retry connecting to discovery service"));
  warn.mockRestore();
  const again = await startRegistry();
  open.push({ close: () => again.stop() });
  expect(await ended).toBe("started");
  await (await joining).stop();
});

test("a start that waits for other members at a discovery cluster can be cancelled", async () => {
  const registry = await start("registry", `http://127.0.0.1:${await freePort()}`, {});
  open.push({ close: () => registry.stop() });
  const { kv } = registry.client();
  await kv.put("/_etcd/registry/t/_config/size", "2");
  const endpoints = [`http://127.0.0.1:${registry.clientPort()}`];
  const discovery = { ...defaultConfig().discovery, token: "t", endpoints };
  const end = new AbortController();
  const url = `http://127.0.0.1:${await freePort()}`;
  const starting = Etcd.start(
    {
      initialAdvertisePeerUrls: [url],
      listenPeerUrls: [url],
      listenClientUrls: ["http://127.0.0.1:0"],
      discovery,
    },
    { memory: true, signal: end.signal },
  );
  const outcome = expect(starting).rejects.toThrow("enough");
  await until(async () => (await kv.get("/_etcd/registry/t/members/", { prefix: true })).count === 1);
  end.abort(new Error("enough"));
  await outcome;
});

test("strictReconfigCheck: no member is added while another one is down", async () => {
  const urls: string[] = [];
  for (let i = 0; i < 3; i++) urls.push(`http://127.0.0.1:${await freePort()}`);
  const initialCluster = urls.map((url, i) => `m${i}=${url}`).join();
  const [strict, lenient, lost] = await Promise.all(
    urls.map((url, i) => start(`m${i}`, url, { initialCluster, strictReconfigCheck: i === 0 })),
  );
  for (const member of [strict, lenient]) open.push({ close: () => member.stop() });
  await lost.stop();
  const [asked, askedAgain] = [strict, lenient].map((member) => {
    const client = new Client({ endpoints: [`127.0.0.1:${member.clientPort()}`] });
    open.push(client);
    return client;
  });
  await expect(asked.cluster.add(["http://127.0.0.1:1"])).rejects.toThrow("etcdserver: unhealthy cluster");
  expect((await askedAgain.cluster.add(["http://127.0.0.1:1"])).members).toHaveLength(4);
});

test("the discovery cluster may require certificates and a user", async () => {
  const root = mkdtempSync(join(tmpdir(), "etcd-discovery-"));
  open.push({ close: () => rmSync(root, { recursive: true, force: true }) });
  // In UTF-16, as PowerShell saves them.
  const file = (name: string, text: string): string => {
    writeFileSync(join(root, name), `\ufeff${text}`, "utf16le");
    return join(root, name);
  };
  const authority = await Authority.create();
  const own = await authority.issue({ ips: ["127.0.0.1"] });
  const [caFile, certFile, keyFile] = [
    file("ca.crt", authority.cert),
    file("own.crt", own.cert),
    file("own.key", own.key),
  ];
  const clientTls = { ...defaultConfig().clientTls, certFile, keyFile, trustedCaFile: caFile };
  const registry = await start("registry", `http://127.0.0.1:${await freePort()}`, {
    listenClientUrls: ["https://127.0.0.1:0"],
    clientTls,
  });
  open.push({ close: () => registry.stop() });
  const endpoint = `https://127.0.0.1:${registry.clientPort()}`;
  const client = new Client({ endpoints: [endpoint], tls: { ca: authority.cert, ...own } });
  open.push(client);
  await client.kv.put("/_etcd/registry/t/_config/size", "1");
  await client.auth.addUser("root", "secret");
  await client.auth.grantRole("root", "root");
  await client.auth.enable();

  const given = {
    ...defaultConfig().discovery,
    ...{ token: "t", endpoints: [endpoint], requestTimeoutMs: 2000, insecureTransport: false },
    ...{ caFile, certFile, keyFile, user: "root", password: "secret" },
  };
  const register = async (changes: Partial<typeof given>): Promise<Etcd> =>
    start("m1", `http://127.0.0.1:${await freePort()}`, { discovery: { ...given, ...changes } });
  await expect(register({ caFile: "" })).rejects.toThrow(/certificate/);
  await expect(register({ certFile: "", keyFile: "" })).rejects.toThrow(/certificate/);
  await expect(register({ user: "" })).rejects.toThrow("etcdserver: user name is empty");
  await expect(register({ password: "wrong" })).rejects.toThrow("authentication failed");
  const joined = { user: "root:secret", password: "" };
  const member = await register({ ...joined, caFile: "", insecureSkipTlsVerify: true });
  await member.stop();
});

test("a member that has lost data is rejected, and so is a new cluster beside the old one", async () => {
  const root = mkdtempSync(join(tmpdir(), "etcd-lost-"));
  open.push({ close: () => rmSync(root, { recursive: true, force: true }) });
  const urls: string[] = [];
  for (let i = 0; i < 3; i++) urls.push(`http://127.0.0.1:${await freePort()}`);
  const initialCluster = urls.map((url, i) => `m${i}=${url}`).join();
  const dataDir = join(root, "data");
  const startLast = (more: Partial<EtcdConfig> = {}): Promise<Etcd> =>
    start("m2", urls[2], { initialCluster, dataDir, ...more }, false);
  const [first, second, last] = await Promise.all([
    start("m0", urls[0], { initialCluster }),
    start("m1", urls[1], { initialCluster }),
    startLast(),
  ]);
  for (const member of [first, second]) open.push({ close: () => member.stop() });
  const client = new Client({
    endpoints: [first, second].map((member) => `127.0.0.1:${member.clientPort()}`),
  });
  open.push(client);
  await last.stop();
  cpSync(dataDir, join(root, "old"), { recursive: true });
  const again = await startLast();
  await client.kv.put("k", "v");
  // A member serves before its own disk has the entries. The leader knows only what it has acknowledged.
  const { localId, appliedIndex } = again["server"].replica;
  const acknowledged = (member: Etcd): number => member["server"].peerHost.peerStatusOf(localId).acknowledged;
  await expect
    .poll(() => Math.max(...[first, second].map(acknowledged)))
    .toBeGreaterThanOrEqual(appliedIndex);
  expect((await again.stop().then(() => client.kv.get("k"))).kvs).toHaveLength(1);

  await expect(startLast({ forceNewCluster: true })).rejects.toThrow(/these still answer: m[01] .*, m[01] /);
  rmSync(dataDir, { recursive: true });
  renameSync(join(root, "old"), dataDir);
  const remedy = `etcdctl member add m2 --peer-urls=${urls[2]}`;
  await expect(startLast()).rejects.toThrow(/has acknowledged the log up to entry \d+, but its log ends at/);
  rmSync(join(dataDir, "member", "wal"), { recursive: true });
  await expect(startLast()).rejects.toThrow(`there is no log in ${dataDir}/member/wal`);
  await expect(startLast()).rejects.toThrow(remedy);
  rmSync(dataDir, { recursive: true });
  await expect(startLast()).rejects.toThrow(remedy);
  await expect(startLast({ initialClusterState: "existing" })).rejects.toThrow("already been bootstrapped");
});

test("a member that first starts after another is lost completes the quorum", async () => {
  const root = mkdtempSync(join(tmpdir(), "etcd-late-"));
  open.push({ close: () => rmSync(root, { recursive: true, force: true }) });
  const urls: string[] = [];
  for (let i = 0; i < 3; i++) urls.push(`http://127.0.0.1:${await freePort()}`);
  const initialCluster = urls.map((url, i) => `m${i}=${url}`).join();
  const timing = { heartbeatIntervalMs: 50, electionTimeoutMs: 250 };
  const startBoth = (places: readonly number[]): Promise<Etcd[]> =>
    Promise.all(
      places.map((i) =>
        start(`m${i}`, urls[i], { ...timing, initialCluster, dataDir: join(root, `${i}`) }, false),
      ),
    );
  for (const member of await startBoth([0, 1])) await member.stop();
  const members = await startBoth([1, 2]);
  for (const member of members) open.push({ close: () => member.stop() });
  const client = new Client({ endpoints: [`127.0.0.1:${members[0].clientPort()}`] });
  open.push(client);
  await client.kv.put("k", "v");
});

test("a start that waits for the other members can be cancelled", async () => {
  const url = `http://127.0.0.1:${await freePort()}`;
  const abort = new AbortController();
  const logger = new ZapShapedLogger("info", "json", {
    write: (line) => {
      if (line.includes("became pre-candidate")) abort.abort(new Error("enough"));
    },
  });
  const config = {
    name: "a",
    initialCluster: `a=${url},b=http://127.0.0.1:1`,
    listenClientUrls: ["http://127.0.0.1:0"],
  };
  const urls = { listenPeerUrls: [url], initialAdvertisePeerUrls: [url] };
  const starting = Etcd.start({ ...config, ...urls }, { memory: true, logger, signal: abort.signal });
  await expect(starting).rejects.toThrow("enough");
  // The port is free again.
  await new Promise<void>((resolve, reject) => {
    const server = createServer().on("error", reject);
    server.listen(Number(new URL(url).port), "127.0.0.1", () => server.close(() => resolve()));
  });
});
