// Tests TLS for clients and between members, with self-signed certificates, certificates from a CA, and
// renewals.

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, TLSSocket } from "node:tls";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Client, fetchPage } from "#client";
import { defaultConfig, type TransportSecurity } from "#config";
import { ZapShapedLogger } from "#observability";
import { turns, until } from "#testing";
import { Authority } from "../../test/e2e/client/certificates.js";
import { freePort } from "../../test/support/ports.js";
import { issue, newAuthority, renew } from "../certificates/issuing.js";
import { Etcd } from "./etcd.js";

const WATCH = '{"create_request":{"key":"YQ=="}}';

let root: string;
let open: { close(): Promise<void> | void }[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "etcd-tls-"));
  open = [];
});

afterEach(async () => {
  for (const one of open.reverse()) await one.close();
  rmSync(root, { recursive: true, force: true });
});

async function start(
  clientTls: Partial<TransportSecurity>,
  listenClientUrls = ["https://127.0.0.1:0"],
  clientLimits: string[] = [],
): Promise<Etcd> {
  const logger = new ZapShapedLogger("error", "json", { write: () => {} });
  const etcd = await Etcd.start(
    {
      dataDir: join(root, "data"),
      listenPeerUrls: [],
      listenClientUrls,
      clientLimits,
      clientTls: { ...defaultConfig().clientTls, ...clientTls },
    },
    { memory: true, logger },
  );
  open.push({ close: () => etcd.stop() });
  return etcd;
}

function clientOf(etcd: Etcd, tls: object): Client {
  const client = new Client({ endpoints: [`https://127.0.0.1:${etcd.clientPort()}`], tls });
  open.push(client);
  return client;
}

test("a new CRL closes the connections of the certificates that it revokes, and no others", async () => {
  const tomorrow = new Date(Date.now() + 86_400_000);
  const authority = await newAuthority("ca", tomorrow);
  const server = await issue(authority, { commonName: "m", hosts: ["127.0.0.1"], isClient: false }, tomorrow);
  // A member compares only the serial numbers of a list.
  const lists = await Authority.create();
  const save = (name: string, content: string | Buffer): string => {
    writeFileSync(join(root, name), content);
    return join(root, name);
  };
  const etcd = await start({
    certFile: save("cert", server.cert),
    keyFile: save("key", server.key),
    trustedCaFile: save("ca", authority.cert),
    crlFile: save("crl", await lists.revocationList([])),
  });
  const [first, bob] = await Promise.all(
    ["alice", "bob"].map((commonName) =>
      issue(authority, { commonName, hosts: [], isClient: true }, tomorrow),
    ),
  );
  // A renewal that was made without the CRL is revoked with its first version.
  const alice = { ...first, cert: await renew(authority, first.cert, tomorrow) };
  const sockets = [alice, bob].flatMap((identity) =>
    ["h2", "http/1.1"].map((protocol) => {
      const options = { ...identity, ca: authority.cert, ALPNProtocols: [protocol] };
      const socket = connect(etcd.clientPort(), "127.0.0.1", options).on("error", () => {});
      open.push({ close: () => void socket.destroy() });
      // Each starts a request that stays open.
      if (protocol === "h2") socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0");
      else
        socket.write(`POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: ${WATCH.length}\r\n\r\n${WATCH}`);
      return socket;
    }),
  );
  await Promise.all(sockets.map((socket) => once(socket, "data")));
  save("crl", await lists.revocationList([first]));
  await until(() => sockets[0].closed && sockets[1].closed);
  await turns();
  expect(sockets.map(({ closed }) => closed)).toEqual([true, true, false, false]);
});

test.each([
  ["missing", /missing: no such file/],
  ["ca", undefined],
])("a member without a peer certificate, and with the peer CA file %s", async (name, error) => {
  writeFileSync(join(root, "ca"), (await Authority.create()).cert);
  const peerTls = { ...defaultConfig().peerTls, trustedCaFile: join(root, name) };
  const settings = { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], peerTls };
  const starting = Etcd.start(settings, { memory: true }).then((etcd) => etcd.stop());
  await (error === undefined ? starting : expect(starting).rejects.toThrow(error));
});

test("autoTls generates a self-signed certificate", async () => {
  const etcd = await start({ autoTls: true });
  const client = clientOf(etcd, { insecureSkipVerify: true });
  await client.kv.put("k", "v");
  await expect(clientOf(etcd, {}).kv.get("k")).rejects.toThrow(/self-signed|authority|certificate/);
});

test("a member with mTLS does not start on a Node that cannot verify client certificates", async () => {
  const changed = vi.spyOn(TLSSocket.prototype, "setKeyCert").mockReturnValue();
  open.push({ close: () => changed.mockRestore() });
  await expect(start({ autoTls: true, clientCertAuth: true })).rejects.toThrow(
    "cannot verify client certificates on Node",
  );
});

test("certificate files that no listener needs may be missing", async () => {
  const etcd = await start({ certFile: "/nowhere/a", keyFile: "/nowhere/b", trustedCaFile: "/nowhere/c" }, [
    "http://127.0.0.1:0",
  ]);
  expect((await fetch(`http://127.0.0.1:${etcd.clientPort()}/health`)).status).toBe(200);
});

test("a member that serves its peers without TLS still verifies the certificates of TLS peers", async () => {
  const authority = await Authority.create();
  const { cert, key } = await authority.issue({ ips: ["127.0.0.1"] });
  const [trustedCaFile, certFile, keyFile] = ["ca", "cert", "key"].map((name) => join(root, name));
  for (const [file, text] of [
    [trustedCaFile, authority.cert],
    [certFile, cert],
    [keyFile, key],
  ])
    writeFileSync(file, text);
  const plain = `http://127.0.0.1:${await freePort()}`;
  const secure = `https://127.0.0.1:${await freePort()}`;
  const member = async (name: string, url: string, peerTls: Partial<TransportSecurity>): Promise<void> => {
    const common = { name, dataDir: join(root, name), initialCluster: `a=${plain},b=${secure}`, peerTls };
    const etcd = await Etcd.start(
      {
        ...common,
        listenClientUrls: ["http://127.0.0.1:0"],
        listenPeerUrls: [url],
        initialAdvertisePeerUrls: [url],
      },
      { memory: true, signal: AbortSignal.timeout(15_000) },
    );
    open.push({ close: () => etcd.stop() });
  };
  await Promise.all([member("a", plain, { trustedCaFile }), member("b", secure, { certFile, keyFile })]);
});

test("one port serves http and https when both are configured for it", async () => {
  const port = await freePort();
  const url = `127.0.0.1:${port}`;
  const etcd = await start({ autoTls: true }, [`http://${url}`, `https://${url}`]);
  expect(etcd.clientPort(1)).toBe(port);
  const plain = new Client({ endpoints: [`http://${url}`] });
  open.push(plain);
  await plain.kv.put("k", "v");
  expect((await clientOf(etcd, { insecureSkipVerify: true }).kv.get("k")).count).toBe(1);
  expect((await fetch(`http://${url}/health`)).status).toBe(200);
});

test("a certificate without a common name is a user without permissions", async () => {
  const authority = await Authority.create();
  const served = await authority.issue({ ips: ["127.0.0.1"] });
  const files = { "ca.pem": authority.cert, "server.pem": served.cert, "server.key": served.key };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
  const etcd = await start({
    certFile: join(root, "server.pem"),
    keyFile: join(root, "server.key"),
    trustedCaFile: join(root, "ca.pem"),
    clientCertAuth: true,
  });
  const as = async (commonName: string) =>
    clientOf(etcd, { ca: authority.cert, ...(await authority.issue({ commonName })) });
  const admin = await as("root");
  await admin.auth.addUser("root", "pw");
  await admin.auth.grantRole("root", "root");
  await admin.auth.enable();
  const nobody = await as("");
  await expect(nobody.kv.put("k", "v")).rejects.toThrow("etcdserver: permission denied");
  await expect(nobody.auth.listUsers()).rejects.toThrow("etcdserver: user name is empty");
  expect((await nobody.cluster.list()).members.length).toBe(1);
});

test("a member requires client certificates from its CA, and reloads a renewed certificate without a restart", async () => {
  const authority = await Authority.create();
  const write = async (name: string, days: number): Promise<void> => {
    const { cert, key } = await authority.issue({ commonName: name, ips: ["127.0.0.1"], days });
    writeFileSync(join(root, "server.key"), key);
    writeFileSync(join(root, "server.pem"), cert);
  };
  await write("first", 5);
  writeFileSync(join(root, "ca.pem"), authority.cert);
  const etcd = await start({
    certFile: join(root, "server.pem"),
    keyFile: join(root, "server.key"),
    trustedCaFile: join(root, "ca.pem"),
    clientCertAuth: true,
  });
  const own = await authority.issue({ commonName: "client" });
  const client = clientOf(etcd, { ca: authority.cert, cert: own.cert, key: own.key });
  await client.kv.put("k", "v");
  await expect(clientOf(etcd, { ca: authority.cert }).kv.get("k")).rejects.toThrow(/certificate/);

  const another = await Authority.create("another");
  const renewed = await another.issue({ commonName: "second", ips: ["127.0.0.1"] });
  writeFileSync(join(root, "ca.pem"), another.cert);
  writeFileSync(join(root, "server.key"), renewed.key);
  writeFileSync(join(root, "server.pem"), renewed.cert);
  const theirs = await another.issue({ commonName: "client" });
  await expect
    .poll(
      async () => {
        const later = clientOf(etcd, { ca: another.cert, cert: theirs.cert, key: theirs.key });
        return later.kv.get("k", { timeoutMs: 2000 }).then(
          ({ count }) => count,
          (error: unknown) => String(error),
        );
      },
      { interval: 500 },
    )
    .toBe(1);
});

test("a limit for the name in a client certificate also applies to its JSON requests", async () => {
  const authority = await Authority.create();
  const served = await authority.issue({ ips: ["127.0.0.1"] });
  const [trustedCaFile, certFile, keyFile] = ["ca", "cert", "key"].map((name) => join(root, name));
  writeFileSync(trustedCaFile, authority.cert);
  writeFileSync(certFile, served.cert);
  writeFileSync(keyFile, served.key);
  const files = { trustedCaFile, certFile, keyFile, clientCertAuth: true };
  const etcd = await start(files, undefined, ["user=batch;requests=0.001"]);
  const tls = { ca: authority.cert, ...(await authority.issue({ commonName: "batch" })) };
  const url = `https://127.0.0.1:${etcd.clientPort()}/v3/kv/range`;
  const statusOfGet = (timeout: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const options = { ...tls, method: "POST", agent: false, headers: { "grpc-timeout": timeout } };
      request(url, options, (response) => resolve(response.resume().statusCode))
        .on("error", reject)
        .end('{"key":"YQ=="}');
    });
  expect(await statusOfGet("60S")).toBe(200);
  expect(await statusOfGet("200m")).toBe(504);
});

test("the expiry of a self-signed certificate is exported for clients, but not for peers, which ignore it", async () => {
  const autoTls = { ...defaultConfig().clientTls, autoTls: true };
  const urls = { listenPeerUrls: ["https://127.0.0.1:0"], listenClientUrls: ["https://127.0.0.1:0"] };
  await using etcd = await Etcd.start(
    { dataDir: root, ...urls, clientTls: autoTls, peerTls: autoTls },
    { memory: true },
  );
  const endpoint = `https://127.0.0.1:${etcd.clientPort()}`;
  const { text } = await fetchPage(endpoint, "/metrics", { insecureSkipVerify: true }, 60_000);
  expect(text.match(/^etcd_certificate_expiry.*/gm)).toEqual([expect.stringContaining('side="server"')]);
});
