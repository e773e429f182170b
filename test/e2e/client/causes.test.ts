// Tests the messages that explain why a connection has failed, over real sockets.

import { mkdtempSync, rmSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Client, type ClientConfig, type TlsOptions } from "#client";
import { RpcListener, RpcServer } from "#rpc";
import { freePort } from "../../support/ports.js";
import { Authority, type Identity, serverRules } from "./certificates.js";

const listeners: RpcListener[] = [];
const server = new RpcServer();
server.register("etcdserverpb.KV", "Range", "unary", (call) => call.reply(new Uint8Array(0)));

let authority: Authority;
let serverIdentity: Identity;
let clientIdentity: Identity;

async function listen({ tls }: { readonly tls?: Identity & { readonly ca?: string } } = {}): Promise<number> {
  const listener = new RpcListener({ rpc: server, tls: tls && serverRules(tls) });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  listeners.push(listener);
  return listener.port;
}

beforeAll(async () => {
  authority = await Authority.create();
  serverIdentity = await authority.issue({ dns: ["etcd.test", "other.test"], ips: ["127.0.0.1"] });
  clientIdentity = await authority.issue({ commonName: "alice" });
});

afterAll(async () => {
  for (const listener of listeners) await listener.close();
  server.close();
});

/**
 * Result of a get: "ok", or why the endpoint could not be reached. A busy machine gets more time to find that
 * out.
 */
async function outcome(endpoint: string, config: Partial<ClientConfig> = {}, ms = 300): Promise<string> {
  const client = new Client({ endpoints: [endpoint], unreachableAfterMs: ms, ...config });
  try {
    await client.kv.get("k");
    return "ok";
  } catch (error) {
    const reason = (error as Error).message.replace(`etcdclient: cannot reach ${endpoint}: `, "");
    return reason === "no answer" && ms < 20_000 ? await outcome(endpoint, config, 4 * ms) : reason;
  } finally {
    client.close();
  }
}

test("the error names the cause when no server listens", async () => {
  expect(await outcome(`127.0.0.1:${await freePort()}`)).toBe("connection refused; nothing listens there");
  expect(await outcome("unix:///nowhere/socket")).toBe("there is no such socket file");
  expect(await outcome("nowhere.invalid:1")).toBe("the host name is not known");
});

test("the error names the cause when a server does not respond", async () => {
  const silent = createServer((socket) => void socket.on("error", () => {})).listen(0, "127.0.0.1");
  await new Promise((resolve) => silent.once("listening", resolve));
  const { port } = silent.address() as { port: number };
  const reason = await outcome(`127.0.0.1:${port}`, { dialTimeoutMs: 100 });
  expect(reason).toBe("no answer within the dial timeout");
  silent.close();
});

test("matching TLS certificates connect, and the error explains those that do not match", async () => {
  const port = await listen({ tls: serverIdentity });
  const endpoint = `https://127.0.0.1:${port}`;
  const { cert: ca } = authority;
  const other = await Authority.create("another authority");
  const cases: [TlsOptions, string][] = [
    [{ ca }, "ok"],
    [{ ca, serverName: "etcd.test" }, "ok"],
    [{ insecureSkipVerify: true }, "ok"],
    [
      { ca: other.cert },
      "the server's certificate is signed by an unknown authority; give its CA certificate as `tls.ca`",
    ],
    [
      { ca, serverName: "wrong.test" },
      "the server's certificate is valid for etcd.test, other.test, 127.0.0.1, not for wrong.test; " +
        "`tls.serverName` sets the expected name",
    ],
  ];
  for (const [tls, expected] of cases) expect(await outcome(endpoint, { tls })).toBe(expected);
  expect(await outcome(`127.0.0.1:${port}`, { tls: { ca } })).toBe("ok");
});

test("the error names the cause when only one side uses TLS", async () => {
  const [plain, secure] = [await listen(), await listen({ tls: serverIdentity })];
  const http = createHttpServer().listen(0, "127.0.0.1");
  await new Promise((resolve) => http.once("listening", resolve));
  const { port: other } = http.address() as { port: number };
  for (const port of [plain, other]) {
    expect(await outcome(`https://127.0.0.1:${port}`)).toBe(
      "the server does not speak TLS; use http:// or leave `tls` out",
    );
  }
  http.close();
  expect(await outcome(`http://127.0.0.1:${secure}`)).toBe(
    "refused by the server: this port expects TLS: use https://",
  );
});

test("the name of a unix socket with TLS is localhost or that of its file, as for etcd's own client", async () => {
  const folder = mkdtempSync(join(tmpdir(), "socket-"));
  for (const [name, result] of [
    ["localhost", "ok"],
    ["etcd.sock", "ok"],
    ["other", expect.stringContaining("is valid for other")],
  ] as const) {
    const path = join(folder, "etcd.sock");
    const tls = serverRules(await authority.issue({ dns: [name] }));
    const listener = new RpcListener({ rpc: server, tls });
    await listener.listen({ path });
    expect(await outcome(`unixs://${path}`, { tls: { ca: authority.cert } })).toEqual(result);
    await listener.close();
  }
  rmSync(folder, { recursive: true });
});

test("the error names an expired certificate", async () => {
  const port = await listen({ tls: await authority.issue({ ips: ["127.0.0.1"], days: -1 }) });
  expect(await outcome(`https://127.0.0.1:${port}`, { tls: { ca: authority.cert } })).toBe(
    "the server's certificate has expired",
  );
});

test.each(["TLSv1.2", "TLSv1.3"] as const)("a client certificate is required, %s", async (version) => {
  const { cert: ca } = authority;
  const tls = { ...serverIdentity, ca, requestCert: true, rejectUnauthorized: true, maxVersion: version };
  const endpoint = `https://127.0.0.1:${await listen({ tls })}`;
  expect(await outcome(endpoint, { tls: { ca, ...clientIdentity } })).toBe("ok");
  expect(await outcome(endpoint, { tls: { ca } })).toBe(
    "the server requires a client certificate that it trusts; give `tls.cert` and `tls.key`",
  );
});

test("a client with a revoked certificate gets that error, and connects once the revocation is lifted", async () => {
  const rules = async (revoked: readonly Identity[]) =>
    serverRules({ ...serverIdentity, ca: authority.cert }, { crl: await authority.revocationList(revoked) });
  const listener = new RpcListener({ rpc: server, tls: await rules([clientIdentity]) });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  listeners.push(listener);
  const tls = { ca: authority.cert, ...clientIdentity };
  const client = new Client({ endpoints: [`https://127.0.0.1:${listener.port}`], tls });
  const answer = client.kv.get("k", { timeoutMs: 20_000 });
  for await (const { cause } of client.status()) {
    expect(cause?.message).toMatch(/^refused by the server: .* revoked$/);
    break;
  }
  listener.setTls(await rules([]));
  expect((await answer).count).toBe(0);
  client.close();
});

test("certificates that cannot be read are rejected at once", () => {
  const create = (tls: TlsOptions) => () => new Client({ endpoints: ["127.0.0.1:1"], tls });
  const { cert } = clientIdentity;
  expect(create({ cert, key: cert })).toThrow(/^tls: the certificates or the key cannot be used: /);
  expect(create({ ca: "ca.pem" })).toThrow("tls: `ca` must be the content of a PEM file");
  expect(create({ cert: clientIdentity.cert })).toThrow("tls: `cert` and `key` go together");
  const certificates = async (): Promise<TlsOptions> => clientIdentity;
  expect(create({ certificates: certificates as never })).toThrow("not a promise");
});
