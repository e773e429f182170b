// Users who are known by their client certificates (--client-cert-auth). The JSON gateway has none of them:
// its requests come without their clients' certificates, and etcd once took the certificate of the server for
// the client's (CVE-2018-16886). The server's certificate is therefore issued to "root" here.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { rpcpb } from "#proto";
import { Authority, type Identity } from "../../e2e/client/certificates.js";
import { freePort, newMember, selectedTargets, type Target, TestClient } from "../../support/index.js";

const AUTH = rpcpb.Auth.method;
const KV = rpcpb.KV.method;
const [m, z] = [Buffer.from("m"), Buffer.from("z")];
const folder = mkdtempSync(join(tmpdir(), "etcd-certificates-"));
let authority: Authority;
let server: Identity;
let alice: Identity;
let unnamed: Identity;

function fileOf(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

beforeAll(async () => {
  authority = await Authority.create();
  server = await authority.issue({ commonName: "root", ips: ["127.0.0.1"], dns: ["localhost"] });
  alice = await authority.issue({ commonName: "alice" });
  unnamed = await authority.issue({ commonName: "" });
});
afterAll(() => rmSync(folder, { recursive: true }));

describe.each(selectedTargets())("%s", (name) => {
  let member: Target;
  let endpoint: string;
  let client: TestClient;

  beforeAll(async () => {
    endpoint = `127.0.0.1:${await freePort()}`;
    member = newMember(name, [
      ...["--listen-client-urls", `https://${endpoint}`, "--advertise-client-urls", `https://${endpoint}`],
      ...["--cert-file", fileOf("server.crt", server.cert), "--key-file", fileOf("server.key", server.key)],
      ...["--trusted-ca-file", fileOf("ca.crt", authority.cert), "--client-cert-auth", "--bcrypt-cost=4"],
    ]);
    await member.start();
    client = new TestClient(endpoint, { ca: authority.cert, ...alice });
    await client.ready();
    for (const user of ["root", "alice"]) {
      await client.must(AUTH.userAdd, { name: user, password: user });
      await client.must(AUTH.roleAdd, { name: user });
      await client.must(AUTH.userGrantRole, { user, role: user });
    }
    await client.must(AUTH.roleGrantPermission, { name: "alice", perm: { permType: 0, key: m } });
    await client.must(AUTH.authEnable, {});
  });
  afterAll(async () => {
    client?.close();
    await member?.destroy();
  });

  function rangeByGateway(identity: Identity): Promise<string> {
    return new Promise((resolve, reject) => {
      // etcd knows requests of its gateway by this header, and takes the others for those of root.
      const headers = name === "reference" ? { accept: "*/*" } : {};
      const options = { method: "POST", headers, ca: authority.cert, ...identity };
      const sent = request(`https://${endpoint}/v3/kv/range`, options, async (response) => {
        let text = "";
        for await (const chunk of response) text += chunk;
        resolve(text);
      });
      sent.on("error", reject).end(JSON.stringify({ key: m.toString("base64") }));
    });
  }

  test("the common name is the user", async () => {
    expect(await client.unary(KV.range, { key: m })).toHaveProperty("response");
    expect(await client.unary(KV.range, { key: z })).toHaveProperty(
      "message",
      "etcdserver: permission denied",
    );
  });

  test("a token takes precedence over the certificate", async () => {
    const { token } = await client.must(AUTH.authenticate, { name: "root", password: "root" });
    expect(await client.unary(KV.range, { key: z }, { metadata: { token } })).toHaveProperty("response");
    expect(await client.unary(KV.range, { key: m }, { metadata: { token: "x" } })).toHaveProperty(
      "message",
      "etcdserver: invalid auth token",
    );
  });

  test("a request through the gateway is authenticated only by its token", async () => {
    expect(await rangeByGateway(unnamed)).toContain("etcdserver: user name is empty");
    expect(await rangeByGateway(alice)).toContain("CommonName of client sending a request against gateway");
  });
});
