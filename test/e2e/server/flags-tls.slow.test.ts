// Tests the effect of the TLS flags of `etcd`, by connecting to a member's ports with a plain TLS client.

import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ConnectionOptions, connect } from "node:tls";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Client } from "#client";
import { newMember, newPlaces, type Place, type ProcessMember } from "../../support/index.js";
import { Authority, type Identity } from "../client/certificates.js";

const YEAR_MS = 365 * 86_400_000;

const folder = mkdtempSync(join(tmpdir(), "etcd-flags-tls-"));
let authority: Authority;
const running: ProcessMember[] = [];

const file = (name: string): string => join(folder, name);

function save(name: string, { cert, key }: Identity): Identity {
  writeFileSync(file(`${name}.crt`), cert);
  writeFileSync(file(`${name}.key`), key);
  return { cert, key };
}

beforeAll(async () => {
  authority = await Authority.create();
  writeFileSync(file("ca.crt"), authority.cert);
  save("server", await authority.issue({ ips: ["127.0.0.1"] }));
});
afterEach(async () => {
  for (const member of running.splice(0)) await member.destroy();
});
afterAll(() => rmSync(folder, { recursive: true }));

interface Started {
  readonly client: number;
  readonly peer: number;
  readonly dataDir: string;
}

/** Starts a member with TLS on both ports. File names in `flags` are those of this test's directory. */
async function start(flags: string, inCluster?: Place): Promise<Started> {
  const place = inCluster ?? (await newPlaces(["default"], true))[0];
  const given = flags.split(" ").map((word) => (/\.(crt|key|crl)$/.test(word) ? file(word) : word));
  const all = [
    ...(flags.includes("--auto-tls")
      ? []
      : ["--cert-file", file("server.crt"), "--key-file", file("server.key")]),
    ...(/--peer-(auto-tls|cert-file)/.test(flags)
      ? []
      : ["--peer-cert-file", file("server.crt"), "--peer-key-file", file("server.key")]),
    ...given,
  ];
  const member = newMember("process", all, undefined, place);
  running.push(member);
  await member.start();
  return { client: place.clientPort!, peer: place.peerPort, dataDir: member.dataDir };
}

/** The TLS version and the cipher that a port agrees on and answers with, or `refused`. */
function greet(port: number, options: ConnectionOptions = {}): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port, ca: authority.cert, ...options });
    const end = (text: string): void => {
      socket.destroy();
      resolve(text);
    };
    // With TLS 1.3 a client learns only from the response whether its certificate was accepted.
    socket.on("secureConnect", () => socket.write("GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"));
    socket.on("data", (answer: Buffer) => {
      const isRefused = answer.toString("latin1").startsWith("HTTP/1.1 401 ");
      end(isRefused ? "refused" : `${socket.getProtocol()} ${socket.getCipher().standardName}`);
    });
    socket.on("error", () => end("refused"));
    socket.on("close", () => end("refused"));
  });
}

test("--cipher-suites, --tls-min-version and --tls-max-version restrict the handshake", async () => {
  const suite = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
  const [old, young] = await Promise.all([
    start(`--tls-max-version TLS1.2 --cipher-suites ${suite}`),
    start("--tls-min-version TLS1.3"),
  ]);
  for (const port of [old.client, old.peer]) {
    expect(await greet(port)).toBe(`TLSv1.2 ${suite}`);
    expect(await greet(port, { ciphers: "ECDHE-ECDSA-AES128-GCM-SHA256" })).toBe("refused");
    expect(await greet(port, { minVersion: "TLSv1.3" })).toBe("refused");
  }
  for (const port of [young.client, young.peer]) {
    expect(await greet(port)).toMatch(/^TLSv1\.3 /);
    expect(await greet(port, { maxVersion: "TLSv1.2" })).toBe("refused");
  }
});

test("--client-cert-allowed-hostname restricts the client certificates", async () => {
  const { client } = await start(
    "--trusted-ca-file ca.crt --client-cert-auth --client-cert-allowed-hostname good.example,better.example",
  );
  expect(await greet(client, await authority.issue({ dns: ["better.example"] }))).toMatch(/^TLS/);
  expect(await greet(client, await authority.issue({ dns: ["bad.example"] }))).toBe("refused");
});

test("--auto-tls and --peer-auto-tls honor --self-signed-cert-validity", async () => {
  const { client, peer, dataDir } = await start("--auto-tls --peer-auto-tls --self-signed-cert-validity 3");
  for (const [port, kind] of [
    [client, "client"],
    [peer, "peer"],
  ] as const) {
    const cert = readFileSync(join(dataDir, "fixtures", kind, "cert.pem"));
    expect(await greet(port, { ca: cert })).toMatch(/^TLS/);
    const years = (Date.parse(new X509Certificate(cert).validTo) - Date.now()) / YEAR_MS;
    expect(Math.round(years)).toBe(3);
  }
});

test("--peer-cert-allowed-cn, --peer-cert-allowed-hostname and --peer-crl-file restrict the peer certificates", async () => {
  const trust = "--peer-trusted-ca-file ca.crt --peer-client-cert-auth";
  const ips = ["127.0.0.1"];
  const [one, other, named, revoked] = [
    await authority.issue({ commonName: "m1", ips }),
    await authority.issue({ commonName: "m2", ips }),
    await authority.issue({ commonName: "m1", ips, dns: ["m1.example"] }),
    await authority.issue({ commonName: "m1", ips }),
  ];
  writeFileSync(file("peers.crl"), await authority.revocationList([revoked]));
  const [byName, byHost] = await Promise.all([
    start(`${trust} --peer-cert-allowed-cn m1,m3 --peer-crl-file peers.crl`),
    start(`${trust} --peer-cert-allowed-hostname m1.example`),
  ]);
  expect(await greet(byName.peer, one)).toMatch(/^TLS/);
  expect(await greet(byName.peer, other)).toBe("refused");
  expect(await greet(byName.peer, revoked)).toBe("refused");
  expect(await greet(byName.peer)).toBe("refused");
  expect(await greet(byHost.peer, named)).toMatch(/^TLS/);
  expect(await greet(byHost.peer, one)).toBe("refused");
});

test("--peer-skip-client-san-verification skips the check of a peer's SANs", async () => {
  const trust = "--peer-trusted-ca-file ca.crt --peer-client-cert-auth";
  const elsewhere = await authority.issue({ ips: ["10.9.8.7"] });
  const [strict, lenient] = await Promise.all([
    start(trust),
    start(`${trust} --peer-skip-client-san-verification`),
  ]);
  expect(await greet(strict.peer, elsewhere)).toBe("refused");
  expect(await greet(lenient.peer, elsewhere)).toMatch(/^TLS/);
});

/** Two members that need each other, started with the same flags. */
async function startPair(flags: string): Promise<void> {
  const places = await newPlaces(["m0", "m1"], true);
  const members = await Promise.all(places.map((place) => start(flags, place)));
  const client = new Client({
    endpoints: members.map(({ client }) => `https://127.0.0.1:${client}`),
    tls: { ca: authority.cert },
  });
  expect((await client.cluster.list()).members).toHaveLength(2);
  client.close();
}

test("--peer-client-cert-file is presented when dialling peers, and --peer-cert-file when accepting them", async () => {
  save("peer-server", await authority.issue({ ips: ["127.0.0.1"], usage: "server" }));
  save("peer-client", await authority.issue({ ips: ["127.0.0.1"], usage: "client" }));
  await startPair(
    "--peer-cert-file peer-server.crt --peer-key-file peer-server.key --peer-trusted-ca-file ca.crt --peer-client-cert-auth " +
      "--peer-client-cert-file peer-client.crt --peer-client-key-file peer-client.key",
  );
});

test("--peer-auto-tls is enough for members to find each other", () => startPair("--peer-auto-tls"));

test("with --peer-auto-tls members accept each other's certificates, even if flags ask for verification", () =>
  startPair("--peer-auto-tls --peer-client-cert-auth --peer-trusted-ca-file ca.crt"));
