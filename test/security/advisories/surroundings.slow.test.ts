// Tests etcd's security advisories about listeners, files, limits and the gateway. As in advisories.slow.test.ts,
// each check runs against this server and against a copy with the same bug, where it must get a different
// result.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { create } from "@bufbuild/protobuf";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ETCD_VERSION, rpcpb } from "#proto";
import { Authority, type Identity } from "../../e2e/client/certificates.js";
import { freePort, newMember, ownBin, type ProcessMember, TestClient } from "../../support/index.js";
import { type Advisory, type MistakenCopy, mistakenCopy } from "./mistaken-copy.js";

const QUOTA_BYTES = 1_000_000;
/** Longer than any client may take to begin. */
const PATIENCE_MS = 13_000;
const folder = mkdtempSync(join(tmpdir(), "etcd-surroundings-"));
let authority: Authority;
let server: Identity;
let revoked: Identity;
let unnamed: Identity;

/** Two members of one program: one in the clear, and one that asks for client certificates. */
class Place {
  readonly open: ProcessMember;
  readonly closed: ProcessMember;
  peerPort = 0;
  /** Of the second member: HTTP alone. */
  httpPort = 0;
  private readonly dataDir: string;

  private constructor(
    readonly launcher: string,
    peerPort: number,
    httpPort: number,
  ) {
    this.peerPort = peerPort;
    this.httpPort = httpPort;
    this.dataDir = mkdtempSync(join(folder, "data-"));
    // Too open, as an operator might have left it.
    mkdirSync(this.dataDir, { recursive: true });
    chmodSync(this.dataDir, 0o777);
    const command = [process.execPath, launcher];
    const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`, "--host-whitelist=127.0.0.1"];
    const initialCluster = `m1=http://127.0.0.1:${peerPort}`;
    const place = { name: "m1", peerPort, initialCluster, state: "new" as const };
    this.open = newMember({ command }, flags, this.dataDir, place);
    this.closed = newMember({ command }, [
      ...["--cert-file", fileOf("server.crt", server.cert), "--key-file", fileOf("server.key", server.key)],
      ...["--trusted-ca-file", fileOf("ca.crt", authority.cert), "--client-cert-auth"],
      ...["--client-crl-file", join(folder, "crl.pem"), "--bcrypt-cost=4"],
    ]);
  }

  static async start(launcher: string): Promise<Place> {
    const place = new Place(launcher, await freePort(), await freePort());
    const { closed, httpPort } = place;
    await closed.reservePorts();
    const urls = [
      ...["--listen-client-urls", `https://${closed.endpoint}`],
      ...["--advertise-client-urls", `https://${closed.endpoint}`],
      ...["--listen-client-http-urls", `https://127.0.0.1:${httpPort}`],
    ];
    await Promise.all([place.open.start(), closed.start(urls)]);
    return place;
  }

  async stop(): Promise<void> {
    await Promise.all([this.open.destroy(), this.closed.destroy()]);
  }
}

function fileOf(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

/** Those of node:tls too. */
type Options = RequestOptions & Pick<ConnectionOptions, "session">;

/** The status code of a response, or `cut`. */
function status(port: number, options: Options, body: Buffer | string = ""): Promise<string> {
  const send = options.ca === undefined ? httpRequest : httpsRequest;
  return new Promise((resolve) => {
    const sent = send({ host: "127.0.0.1", port, agent: false, ...options }, (response) => {
      response.resume();
      resolve(String(response.statusCode));
    });
    sent.on("error", () => resolve("cut"));
    sent.end(body);
  });
}

/** Begins something and never ends it. @returns whether the server puts up with that */
function begin(endpoint: string, beginning: string, patienceMs = PATIENCE_MS): Promise<string> {
  const [host, port] = endpoint.split(":");
  return new Promise((resolve) => {
    const socket = connect(Number(port), host, () => socket.write(beginning));
    const end = (text: string): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(text);
    };
    const timer = setTimeout(() => end("still open"), patienceMs);
    socket.on("error", () => {});
    socket.on("close", () => end("cut"));
    socket.resume();
  });
}

async function rangeAs(endpoint: string, identity: Identity): Promise<string> {
  const client = new TestClient(endpoint, { ca: authority.cert, ...identity });
  const outcome = await client.unary(rpcpb.KV.method.range, { key: Buffer.from("a") }, { timeoutMs: 3_000 });
  client.close();
  return "response" in outcome ? "permitted" : "refused";
}

/** Where a session comes with the handshake: a server looks at the client's certificate afterwards. */
const OLD_TLS = { maxVersion: "TLSv1.2" } as const;

/** What a gRPC client gets to resume its session with; undefined from a server that gives nothing. */
function sessionOf(endpoint: string, identity: Identity): Promise<Buffer | undefined> {
  const [host, port] = endpoint.split(":");
  const options = { ca: authority.cert, ...identity, ...OLD_TLS, ALPNProtocols: ["h2"] };
  return new Promise((resolve) => {
    const socket = connectTls({ host, port: Number(port), ...options });
    socket.on("session", (session) => {
      socket.destroy();
      resolve(session);
    });
    socket.on("error", () => {});
    socket.on("close", () => resolve(undefined));
    socket.resume();
  });
}

/** Starts a member whose log ends in the length of a record that was never written. */
async function startWithTornLog(launcher: string): Promise<string> {
  const member = newMember({ command: [process.execPath, launcher] });
  try {
    await member.start();
    await member.kill();
    const wal = join(member.dataDir, "member/wal");
    const path = join(wal, readdirSync(wal).filter((name) => name.endsWith(".wal"))[0]);
    const log = readFileSync(path);
    let end = log.length;
    while (log[end - 1] === 0) end--;
    log.writeUInt32LE(log.length, Math.ceil(end / 8) * 8);
    writeFileSync(path, log);
    return await member.start().then(
      () => "starts",
      () => "ends",
    );
  } finally {
    await member.destroy();
  }
}

/** What a program prints until it ends, or until it says that it listens. */
async function gatewayToItself(launcher: string): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`;
  const flags = ["gateway", "start", "--listen-addr", address, "--endpoints", address];
  const child = spawn(process.execPath, [launcher, ...flags], { stdio: ["ignore", "pipe", "pipe"] });
  const isListening = async (): Promise<string> => {
    for (;;) {
      const [text] = await once(child.stderr, "data");
      if (String(text).includes("ready to proxy")) return "listens";
    }
  };
  const result = await Promise.race([once(child, "exit").then(() => "refused"), isListening()]);
  child.kill("SIGKILL");
  return result;
}

/** A program that asks a member with a certificate for 127.0.0.1 whether it belongs to example.org. */
const DISCOVERY = `
  const [href, port, ca] = process.argv.slice(1);
  const { verifiedEndpoints } = await import(href);
  const found = [{ scheme: "https", host: "127.0.0.1", port: Number(port) }];
  console.log((await verifiedEndpoints(found, "example.org", ca)).length, "endpoints");`;

const ADVISORIES: readonly Advisory<Place>[] = [
  {
    id: "GHSA-3wh4-j44w-pg92",
    mistake: "revoked certificates are good for gRPC when HTTP has a port of its own",
    patch: {
      file: "embed/listeners.js",
      find: "const tls = schemes.includes(true) ? certificates?.rules : undefined;",
      replace: `const rules = schemes.includes(true) ? certificates?.rules : undefined;
        const isSplit = audience === "clients" && this.rows.some((other) => other.audience === "http clients");
        const tls = isSplit && rules ? Object.create(rules, { check: { value: (_, fault) => fault } }) : rules;`,
    },
    expected: ["permitted", "refused"],
    mistaken: ["permitted", "permitted"],
    check: async ({ closed }) => [
      await rangeAs(closed.endpoint, unnamed),
      await rangeAs(closed.endpoint, revoked),
    ],
  },
  {
    id: "GHSA-3wh4-j44w-pg92, resumed sessions",
    mistake: "revoked certificates are good for a session that is resumed",
    patch: {
      file: "rpc/tls/tls.js",
      find: `secureOptions: requestCert ? constants.SSL_OP_NO_TICKET : 0,
        };`,
      replace: `ticketKeys: Buffer.alloc(48) };
        this.check = (socket, fault) =>
          socket.isSessionReused() ? undefined : TlsRules.prototype.check.call(this, socket, fault);`,
    },
    expected: ["200", "401", "401"],
    mistaken: ["200", "401", "200"],
    check: async ({ closed, httpPort }) => {
      const ask = (identity: Identity, session?: Buffer) =>
        status(httpPort, { path: "/version", ca: authority.cert, ...identity, ...OLD_TLS, session });
      const first = [await ask(unnamed), await ask(revoked)];
      return [...first, await ask(revoked, await sessionOf(closed.endpoint, revoked))];
    },
  },
  {
    id: "GHSA-6vch-q96h-7gc3 and etcd issue 22143",
    mistake: "handshakes and headers may take for ever",
    patch: { file: "rpc/budgets.js", find: "handshakeMs: 10_000", replace: "handshakeMs: 4_000_000" },
    expected: ["cut", "cut", "cut"],
    mistaken: ["still open", "still open", "still open"],
    check: ({ open, closed }) =>
      Promise.all([
        begin(closed.endpoint, ""),
        begin(closed.endpoint, "\x16\x03\x01\x02\x00\x01"),
        begin(open.endpoint, "GET /health HTTP/1.1\r\nHost: a\r\n"),
      ]),
  },
  {
    id: "etcd issue 22139",
    mistake: "puts in nested transactions do not count against the quota",
    patch: { file: "mvcc/cost.js", find: "cost += txnCost(op);", replace: "cost += 0;" },
    expected: ["etcdserver: mvcc: database space exceeded"],
    mistaken: ["permitted"],
    check: async ({ open }) => {
      const client = new TestClient(open.endpoint);
      const value = Buffer.alloc(QUOTA_BYTES + 1);
      const put = { request: { case: "requestPut", value: { key: Buffer.from("a"), value } } } as const;
      const success = [create(rpcpb.RequestOpSchema, put)];
      const nested = { request: { case: "requestTxn", value: { success } } } as const;
      const outcome = await client.unary(rpcpb.KV.method.txn, { success: [nested] });
      client.close();
      return ["response" in outcome ? "permitted" : outcome.message];
    },
  },
  {
    id: "etcd issue 22147",
    mistake: "another member may send a request about a lease of any size",
    patch: {
      file: "peer/limits.js",
      find: "LEASE_BODY_BYTES_MAX = 64 * KIB",
      replace: "LEASE_BODY_BYTES_MAX = 64 * MIB",
    },
    expected: ["cut"],
    mistaken: ["400"],
    check: async ({ peerPort }) => {
      return [await status(peerPort, { path: "/leases", method: "POST" }, Buffer.alloc(100_000, 0xff))];
    },
  },
  {
    id: "etcd issue 22145",
    mistake: "a snapshot may begin with a message of a terabyte",
    patch: {
      file: "peer/snapshot-receiver.js",
      find: 'input.uint64(SNAPSHOT_MESSAGE_BYTES_MAX, "message length")',
      replace: 'input.uint64(2 ** 50, "message length")',
    },
    expected: ["cut"],
    mistaken: ["still open"],
    check: async ({ peerPort }) => {
      const { headers } = await fetch(`http://127.0.0.1:${peerPort}/members`);
      const head = [
        "POST /raft/snapshot HTTP/1.1",
        "Host: a",
        `X-Server-Version: ${ETCD_VERSION}`,
        `X-Etcd-Cluster-ID: ${headers.get("x-etcd-cluster-id")}`,
        "Content-Length: 2000000000000",
      ];
      // A silent sender is disconnected after 10 s in any case.
      return [await begin(`127.0.0.1:${peerPort}`, `${head.join("\r\n")}\r\n\r\n\0\0\x01\0\0\0\0\0`, 6000)];
    },
  },
  {
    id: "CVE-2020-15113",
    mistake: "nothing is said about a data directory that everybody may read",
    patch: { file: "storage/datadir.js", find: "if (stat.mode === 0o700)", replace: "if (true)" },
    expected: ["warned"],
    mistaken: ["silent"],
    check: async ({ open }) => [open.log.includes("The recommended permission is") ? "warned" : "silent"],
  },
  {
    id: "CVE-2020-15114",
    mistake: "a gateway forwards to itself",
    patch: { file: "proxy/tcp-gateway.js", find: "await rejectLoop(listen, addresses);", replace: "" },
    expected: ["refused"],
    mistaken: ["listens"],
    check: async ({ launcher }) => [await gatewayToItself(launcher)],
  },
  {
    id: "CVE-2020-15136",
    mistake: "endpoints found in DNS need not prove that they belong to the domain",
    patch: {
      file: "client/discover.js",
      find: "servername: domain,",
      replace: "servername: domain, rejectUnauthorized: false,",
    },
    expected: ["0 endpoints"],
    mistaken: ["1 endpoints"],
    check: async ({ closed, launcher }) => {
      const { href } = pathToFileURL(join(launcher, "../../dist/client/discover.js"));
      const [, port] = closed.endpoint.split(":");
      const args = ["--input-type=module", "--eval", DISCOVERY, href, port, authority.cert];
      const { stdout } = await promisify(execFile)(process.execPath, args);
      return [stdout.trim()];
    },
  },
  {
    id: "CVE-2020-15106 and CVE-2020-15112",
    mistake: "the length of a torn record is believed, whatever is left of the log",
    patch: {
      file: "storage/wal/segment-reader.js",
      find: `if (frameBytes > left)
            return this.beyondFile(at, left, low);`,
      replace: "",
    },
    expected: ["starts"],
    mistaken: ["ends"],
    check: async ({ launcher }) => [await startWithTornLog(launcher)],
  },
  {
    id: "CVE-2018-1098 and CVE-2018-1099",
    mistake: "a web page reaches a member by a name that it has rebound",
    patch: {
      file: "server/http/routes.js",
      find: "return allowed.includes(hostOf(request));",
      replace: "return true;",
    },
    expected: ["200", "421"],
    mistaken: ["200", "200"],
    check: async ({ open }) => {
      const port = Number(open.endpoint.split(":")[1]);
      const ask = (host: string) => status(port, { path: "/version", headers: { host } });
      return [await ask("127.0.0.1"), await ask("rebound.example")];
    },
  },
  {
    id: "CVE-2018-16886",
    mistake: "requests to the gateway are those of the user whom the server's own certificate names",
    patch: {
      file: "proxy/json/gateway.js",
      find: "connectInProcess(this.rpc, { remoteAddress, remotePort, origin })",
      replace: 'connectInProcess(this.rpc, { remoteAddress, remotePort, commonName: "root" })',
    },
    expected: ["400"],
    mistaken: ["200"],
    check: async ({ closed, httpPort }) => {
      const client = new TestClient(closed.endpoint, { ca: authority.cert, ...unnamed });
      await client.must(rpcpb.Auth.method.userAdd, { name: "root", password: "root" });
      await client.must(rpcpb.Auth.method.userGrantRole, { user: "root", role: "root" });
      await client.must(rpcpb.Auth.method.authEnable, {});
      client.close();
      const options = { path: "/v3/kv/range", method: "POST", ca: authority.cert, ...unnamed };
      return [await status(httpPort, options, '{"key": "YQ=="}')];
    },
  },
];

let sound: Place;
let planted: Place;
let copy: MistakenCopy;

beforeAll(async () => {
  authority = await Authority.create();
  server = await authority.issue({ commonName: "root", ips: ["127.0.0.1"] });
  revoked = await authority.issue({ commonName: "" });
  unnamed = await authority.issue({ commonName: "" });
  writeFileSync(join(folder, "crl.pem"), await authority.revocationList([revoked]));
  copy = mistakenCopy(ADVISORIES.map(({ patch }) => patch));
  [sound, planted] = await Promise.all([join(ownBin(), "etcd"), copy.launcher].map(Place.start));
});
afterAll(async () => {
  await Promise.all([sound?.stop(), planted?.stop()]);
  copy?.remove();
  rmSync(folder, { recursive: true });
});

test.each(ADVISORIES)("prevents $id ($mistake)", async ({ check, expected, mistaken }) => {
  const [right, wrong] = await Promise.all([check(sound), check(planted)]);
  expect(right).toEqual(expected);
  expect(wrong).toEqual(mistaken);
});
