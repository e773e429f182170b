// Tests the rule that what no longer authenticates loses its open connections and streams, and that nobody else
// notices: for each kind of credential, each way to end it, and each way into a member.

import { spawn } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { Certificates } from "#certificates";
import { Client, type ClientConfig } from "#client";
import { defaultConfig, type EtcdSettings } from "#config";
import { Etcd, type StartOptions, WITH_IO_THREADS } from "#embed";
import { ZapShapedLogger } from "#observability";
import { startGateway, startGrpcProxy } from "#proxy";
import { testDirectory, until } from "#testing";
import { freePort, have, ioThreadsSwitch, referenceBin } from "../../support/index.js";
import { Authority, type Identity } from "../client/certificates.js";

const [KEPT, LEAVING] = await Promise.all(["kept", "leaving"].map((name) => Authority.create(name)));
const LOCAL = { ips: ["127.0.0.1"] };
/** On a busy machine, the handshakes of this one process can outlast the default limits, and a new watch would fail. */
const PATIENT = { dialTimeoutMs: 100_000, unreachableAfterMs: 100_000 };

/** How often any member or proxy has loaded changed files. */
let reloads = 0;
/** How many streams between members have been opened, and how often a connection was cut or a peer became inactive. */
let [streams, cuts] = [0, 0];
const logger = new ZapShapedLogger("info", "json", {
  write(line: string) {
    if (line.includes('"read changed certificates"')) reloads++;
    if (line.includes('"established TCP streaming connection')) streams++;
    if (line.includes("no longer trusted") || line.includes("peer became inactive")) cuts++;
  },
});

/** Replaces a file in these directories, and waits until the two members, or the member and its proxy, have read it. */
async function replace(directories: string[], name: string, content: string | Buffer): Promise<void> {
  const expected = reloads + 2;
  for (const directory of directories) write(directory, name, content);
  await until(() => reloads === expected);
}

interface Credential extends Identity {
  readonly username?: string;
  readonly password?: string;
}

/** Writes a file atomically, and returns its path. */
function write(directory: string, name: string, content: string | Buffer): string {
  const path = join(directory, name);
  writeFileSync(`${path}.new`, content);
  renameSync(`${path}.new`, path);
  return path;
}

async function tlsFiles(directory: string, { cert, key }: Identity) {
  return {
    certFile: write(directory, "own.pem", cert),
    keyFile: write(directory, "own.key", key),
    trustedCaFile: write(directory, "ca.pem", `${KEPT.cert}\n${LEAVING.cert}\n`),
    crlFile: write(directory, "crl.pem", await KEPT.revocationList([])),
  };
}

async function startMember(settings: EtcdSettings): Promise<Etcd> {
  const options: StartOptions = { logger, [WITH_IO_THREADS]: ioThreadsSwitch() === true };
  const etcd = await Etcd.start(
    {
      dataDir: join(testDirectory(), "data"),
      listenClientUrls: ["http://127.0.0.1:0"],
      listenPeerUrls: ["http://127.0.0.1:0"],
      bcryptCost: 4,
      ...settings,
    },
    options,
  );
  onTestFinished(() => etcd.stop());
  return etcd;
}

function connect(port: number, { cert, key, ...login }: Credential, more?: Partial<ClientConfig>): Client {
  const tls = { ca: KEPT.cert, cert, key };
  const client = new Client({ endpoints: [`https://127.0.0.1:${port}`], tls, ...PATIENT, ...login, ...more });
  onTestFinished(() => client.close());
  return client;
}

/** A member with mTLS behind both proxies. */
async function startSite(authToken = "simple", ttlMs?: number, clientCertAuth = false) {
  const directory = testDirectory();
  const own = await KEPT.issue(LOCAL);
  const clientTls = { ...defaultConfig().clientTls, ...(await tlsFiles(directory, own)), clientCertAuth };
  const jwt = `jwt,sign-method=HS256,priv-key=${write(directory, "jwt.key", "key")},ttl=${ttlMs ?? 600_000}ms`;
  const etcd = await startMember({
    listenClientUrls: ["https://127.0.0.1:0"],
    clientTls,
    authToken: authToken === "simple" ? authToken : jwt,
    ...(ttlMs && { authTokenTtlMs: ttlMs }),
  });
  const endpoints = [`https://127.0.0.1:${etcd.clientPort()}`];
  const listenAddress = "127.0.0.1:0";
  const certificates = new Certificates(clientTls, {}, logger);
  const client = { endpoints, tls: { ca: KEPT.cert, ...own }, ...PATIENT };
  const proxy = await startGrpcProxy({ client, listenAddress, tls: certificates.rules });
  certificates.onChange((rules) => proxy.setTls(rules));
  const gateway = await startGateway({ endpoints, listenAddress });
  onTestFinished(async () => {
    certificates.close();
    await Promise.all([proxy.close(), gateway.close()]);
  });
  const root = etcd.client({ username: "root", password: "top" });
  return { directory, etcd, root, port: etcd.clientPort(), proxy: proxy.port, gateway: gateway.port };
}

type Site = Awaited<ReturnType<typeof startSite>>;
/** Follows the key `secret/a`, and reports what arrives, as text or in base64. */
type Way = (site: Site, credential: Credential, onText: (text: string) => void) => Promise<void> | void;

function overGrpc(port: "port" | "proxy" | "gateway"): Way {
  return (site, credential, onText) => follow(connect(site[port], credential), onText);
}

function follow(client: Client, onText: (text: string) => void): void {
  const read = async () => {
    for await (const { events } of client.watch.create("secret/a", { startRevision: 1 }))
      onText(events.map(({ kv }) => Buffer.from(kv.value)).join());
  };
  read().catch((error: Error) => onText(`error: ${error.message}`));
}

function overJson(path: string, body: object): Way {
  return async ({ etcd, port }, { cert, key, username, password = "" }, onText) => {
    const login = username && (await etcd.client().auth.authenticate(username, password));
    const headers = login ? { authorization: login.token } : {};
    const options = { host: "127.0.0.1", port, path, method: "POST", ca: KEPT.cert, cert, key, headers };
    const call = request({ ...options, agent: false }, (response) =>
      response.on("data", (data) => onText(String(data))).on("error", () => onText("closed")),
    );
    call.on("error", () => onText("closed")).end(JSON.stringify(body));
    onTestFinished(() => void call.destroy());
  };
}

const overGo: Way = ({ port }, { cert, key, username, password }, onText) => {
  const directory = testDirectory();
  const files = Object.entries({ cacert: KEPT.cert, cert, key });
  const child = spawn(join(referenceBin(), "etcdctl"), [
    `--endpoints=https://127.0.0.1:${port}`,
    ...files.map(([flag, content]) => `--${flag}=${write(directory, flag, content)}`),
    ...(username ? [`--user=${username}:${password}`] : []),
    ...["watch", "--rev=1", "secret/a"],
  ]);
  child.stdout.on("data", (data) => onText(String(data)));
  onTestFinished(() => void child.kill());
};

const DIRECT: Record<string, Way> = {
  gRPC: overGrpc("port"),
  "the TCP gateway": overGrpc("gateway"),
  ...(have("reference") && { "the Go etcdctl": overGo }),
};
const WAYS: Record<string, Way> = {
  ...DIRECT,
  "the gRPC proxy": overGrpc("proxy"),
  JSON: overJson("/v3/watch", { create_request: { key: btoa("secret/a"), start_revision: 1 } }),
  "an election's observer": overJson("/v3/election/observe", { name: btoa("secret") }),
};

/** Opens a stream in each way, and returns a function that lists those which have not received a value. */
async function openAll(site: Site, credential: Credential, ways: Record<string, Way>) {
  const texts: Record<string, string> = {};
  for (const [name, open] of Object.entries(ways)) {
    texts[name] = "";
    await open(site, credential, (text) => {
      texts[name] += text;
    });
  }
  const lacking = (value: string) =>
    Object.keys(ways).filter((name) => ![value, btoa(value)].some((one) => texts[name].includes(one)));
  await expect.poll(() => lacking("public").map((name) => `${name}: ${texts[name]}`)).toEqual([]);
  return lacking;
}

/** Expects that after `end`, only the streams of `other` receive a write, or else those of both. */
async function expectEnded(
  site: Site,
  [own, other]: Credential[],
  end: () => Promise<unknown>,
  { isEnded = true, ways = WAYS } = {},
): Promise<void> {
  await site.root.kv.put("secret/a", "public");
  const [ownLacking, otherLacking] = await Promise.all([own, other].map((one) => openAll(site, one, ways)));
  await end();
  await site.root.kv.put("secret/a", "hunter2");
  await expect.poll(() => otherLacking("hunter2")).toEqual([]);
  if (!isEnded) return expect.poll(() => ownLacking("hunter2")).toEqual([]);
  // A client that could resume its watch would do so meanwhile.
  for (const value of ["later1", "later2", "later3"]) {
    await site.root.kv.put("secret/a", value);
    await expect.poll(() => otherLacking(value)).toEqual([]);
  }
  expect(ownLacking("hunter2")).toEqual(Object.keys(ways));
}

async function enableAuth({ root }: Site): Promise<void> {
  await root.auth.addRole("reader");
  await root.auth.grantPermission("reader", "read", "secret/", { prefix: true });
  for (const [user, role] of [
    ["root", "root"],
    ["app", "reader"],
    ["other", "reader"],
  ]) {
    await root.auth.addUser(user, user === "root" ? "top" : "old");
    await root.auth.grantRole(user, role);
  }
  await root.auth.enable();
}

// Any CRL revokes a leaf by its serial number, so those of the CAs must differ.
for (let i = 0; i < 100; i++) await LEAVING.issue({});
const INTERMEDIATE = await LEAVING.subordinate("intermediate");
const withChain = ({ cert, key }: Identity): Identity => ({ cert: `${cert}\n${INTERMEDIATE.cert}\n`, key });

/** How a certificate of `LEAVING` is ended or not, by the file that changes and its new content. */
const CERTIFICATE_ROWS: [string, boolean, string, (own: Identity) => Promise<string | Buffer> | string][] = [
  ["a CRL lists it", true, "crl.pem", (own) => LEAVING.revocationList([own])],
  ["its CA leaves the trusted file", true, "ca.pem", () => KEPT.cert],
  [
    "another CA takes the name of its CA",
    true,
    "ca.pem",
    async () => `${KEPT.cert}\n${(await Authority.create("leaving")).cert}`,
  ],
  [
    "its CA is renewed with the same key",
    false,
    "ca.pem",
    async () => `${KEPT.cert}\n${(await LEAVING.renewed()).cert}`,
  ],
];

describe.each([
  ["a client's certificate", () => LEAVING.issue({})],
  ["a certificate of an intermediate CA", async () => withChain(await INTERMEDIATE.issue({}))],
])("%s", (kind, issue) => {
  const rows = kind.includes("intermediate") ? CERTIFICATE_ROWS.slice(1) : CERTIFICATE_ROWS;
  test.each(rows)("if %s, its streams end: %s", async (_, isEnded, file, contentOf) => {
    const [site, own] = [await startSite(), await issue()];
    const end = async () => replace([site.directory], file, await contentOf(own));
    await expectEnded(site, [own, await KEPT.issue({})], end, { isEnded });
  });
});

test("a certificate that has expired keeps its streams when the trusted file changes", async () => {
  const site = await startSite();
  const own = await KEPT.issue({ days: 20 / 86_400 });
  const end = async () => {
    await until(() => new Date() > new X509Certificate(own.cert).validToDate);
    await replace([site.directory], "ca.pem", KEPT.cert);
  };
  await expectEnded(site, [own, await KEPT.issue({})], end, { isEnded: false });
});

async function startCluster(identities: Identity[]) {
  const urls = await Promise.all(identities.map(async () => `https://127.0.0.1:${await freePort()}`));
  const directories = urls.map(() => testDirectory());
  const members = await Promise.all(
    urls.map(async (url, i) =>
      startMember({
        name: `m${i}`,
        initialCluster: urls.map((one, k) => `m${k}=${one}`).join(),
        listenPeerUrls: [url],
        initialAdvertisePeerUrls: [url],
        peerTls: await tlsFiles(directories[i], identities[i]),
      }),
    ),
  );
  return { directories, members };
}

test.each([
  ["at once", [[0, 1, 2]]],
  ["one after another", [[0], [1], [2]]],
])("the former CA of the peers is withdrawn unnoticed after they were renewed %s", async (_, turns) => {
  const before = streams;
  const { directories, members } = await startCluster(
    await Promise.all([0, 1, 2].map(() => LEAVING.issue(LOCAL))),
  );
  await until(() => streams >= before + 12);
  const cutsBefore = cuts;
  let isWriting = true;
  // A large proposal is posted, and a small one takes the stream.
  const writers = members.flatMap((member) =>
    [1, 70_000].map(async (bytes) => {
      const { kv } = member.client();
      while (isWriting) await kv.put("k", Buffer.alloc(bytes));
    }),
  );
  // A member that reads changed files replaces its four streams, and the four of the others from it.
  const change = async (turn: number[], filesOf: () => Promise<Record<string, string>>) => {
    const [expectedReloads, expectedStreams] = [reloads + turn.length, streams + 8 * turn.length];
    for (const [i, files] of (await Promise.all(turn.map(filesOf))).entries())
      for (const [name, content] of Object.entries(files)) write(directories[turn[i]], name, content);
    await until(() => reloads === expectedReloads && streams >= expectedStreams);
  };
  for (const turn of turns)
    await change(turn, () =>
      KEPT.issue(LOCAL).then(({ cert, key }) => ({ "own.pem": cert, "own.key": key })),
    );
  await change([0, 1, 2], async () => ({ "ca.pem": KEPT.cert }));
  isWriting = false;
  await Promise.all(writers);
  expect(cuts).toBe(cutsBefore);
});

test.each([
  ["its issuer", true, LEAVING],
  ["itself", false, INTERMEDIATE],
  ["another CA", false, KEPT],
])(
  "if the serial number of an intermediate CA is in a CRL of %s, its streams end: %s",
  async (_, isEnded, ca) => {
    const [site, own] = [await startSite(), withChain(await INTERMEDIATE.issue({}))];
    const end = async () =>
      replace([site.directory], "crl.pem", await ca.revocationList([{ cert: INTERMEDIATE.cert, key: "" }]));
    await expectEnded(site, [own, await KEPT.issue({})], end, { isEnded });
  },
);

test.each(CERTIFICATE_ROWS)(
  "a peer's certificate: if %s, it gets no more entries: %s",
  async (_, isEnded, file, contentOf) => {
    const identities = await Promise.all([KEPT, KEPT, LEAVING].map((ca) => ca.issue(LOCAL)));
    const { directories, members } = await startCluster(identities);
    const [first, , last] = members.map((member) => member.client());
    const hasSecret = async () => (await last.kv.get("secret", { serializable: true })).count > 0;
    await replace(directories.slice(0, 2), file, await contentOf(identities[2]));
    // The third member may have been the leader.
    await expect.poll(() => first.kv.put("secret", "hunter2", { timeoutMs: 3000 })).toBeDefined();
    const hasLeader = async () => (await last.maintenance.status()).leader !== 0n;
    await until(async () => (await hasSecret()) || (isEnded && !(await hasLeader())));
    expect(await hasSecret()).toBe(!isEnded);
  },
);

test("a certificate's user loses its streams when it is deleted, but not when its password is changed", async () => {
  const site = await startSite("simple", undefined, true);
  await enableAuth(site);
  const users = await Promise.all(["app", "other"].map((commonName) => KEPT.issue({ commonName })));
  const end = () =>
    Promise.all([site.root.auth.deleteUser("app"), site.root.auth.changePassword("other", "new")]);
  await expectEnded(site, users, end, { ways: DIRECT });
});

describe.each(["simple", "JWT"])("a %s token", (kind) => {
  const loginOf = async (username: string, password = "old") => ({
    ...(await KEPT.issue({})),
    username,
    password,
  });

  test.each<[string, boolean, (auth: Client["auth"]) => Promise<unknown>]>([
    ["the password is changed", true, (auth) => auth.changePassword("app", "new")],
    ["the user is deleted", true, (auth) => auth.deleteUser("app")],
    [
      "the user is replaced while authentication is disabled",
      true,
      async (auth) => {
        await auth.disable();
        await auth.deleteUser("app");
        await auth.addUser("app", "new");
        await auth.grantRole("app", "reader");
        await auth.enable();
      },
    ],
    ["another user is added", false, (auth) => auth.addUser("third", "new")],
  ])("if %s, its streams end: %s", async (_, isEnded, end) => {
    const site = await startSite(kind);
    await enableAuth(site);
    await expectEnded(site, [await loginOf("app"), await loginOf("other")], () => end(site.root.auth), {
      isEnded,
    });
  });

  test("that has expired keeps its streams when users change", async () => {
    const ttlMs = 8000;
    const site = await startSite(kind, ttlMs);
    await enableAuth(site);
    const end = async () => {
      const expiredAtMs = Date.now() + ttlMs;
      await until(() => Date.now() > expiredAtMs);
      await site.root.auth.addUser("third", "new");
    };
    await expectEnded(site, [await loginOf("app"), await loginOf("other")], end, { isEnded: false });
  });

  test.each(["port", "proxy"] as const)(
    "is replaced by a client that has the new password, at the %s",
    async (way) => {
      const site = await startSite(kind);
      await enableAuth(site);
      const [login, values] = [{ username: "app", password: "old" }, [] as string[]];
      follow(connect(site[way], await KEPT.issue({}), { credentials: () => login }), (text) =>
        values.push(text),
      );
      await site.root.kv.put("secret/a", "1");
      await until(() => values.length > 0);
      login.password = "new";
      await site.root.auth.changePassword("app", "new");
      await site.root.kv.put("secret/a", "2");
      await expect.poll(() => values).toEqual(["1", "2"]);
    },
  );

  test("of root can neither finish a snapshot nor administer after the password is changed", async () => {
    const site = await startSite(kind);
    await enableAuth(site);
    for (let i = 0; i < 40; i++) await site.root.kv.put(`k${i}`, Buffer.alloc(1 << 20));
    const { token } = await site.root.auth.authenticate("root", "top");
    const leaked = connect(site.port, await KEPT.issue({}), { token });
    await site.root.auth.addUser("third", "new");
    await leaked.auth.listUsers();
    const snapshot = leaked.maintenance.snapshot();
    await snapshot.next();
    await site.root.auth.changePassword("root", "new");
    await expect
      .soft(Array.fromAsync(snapshot, () => 0).then(() => "finished"))
      .rejects.toThrow("log in again");
    await expect(leaked.auth.changePassword("root", "mine")).rejects.toThrow("invalid auth token");
  });
});
