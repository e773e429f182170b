// The client against a reference member with TLS, client certificates and users.

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { Client, type ClientConfig, type TlsOptions } from "#client";
import { ErrAuthFailed, ErrPermissionDenied } from "#proto";
import { until } from "#testing";
import { freePort, have, newMember, type ProcessMember } from "../../support/index.js";
import { Authority } from "./certificates.js";

describe.skipIf(!have("reference"))("a member with TLS and users", () => {
  let dir: string;
  let member: ProcessMember;
  let endpoint: string;
  let tls: TlsOptions;
  let authority: Authority;
  const clients: Client[] = [];

  function connect(config: Partial<ClientConfig> = {}): Client {
    const client = new Client({ endpoints: [endpoint], tls, ...config });
    clients.push(client);
    return client;
  }

  beforeAll(async () => {
    dir = await mkdtemp(join(tmpdir(), "etcd-ts-secure-"));
    authority = await Authority.create();
    const server = await authority.issue({ ips: ["127.0.0.1"] });
    const files = { ca: authority.cert, cert: server.cert, key: server.key };
    for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text);
    endpoint = `127.0.0.1:${await freePort()}`;
    member = newMember("reference", [
      ...["--listen-client-urls", `https://${endpoint}`, "--advertise-client-urls", `https://${endpoint}`],
      ...["--cert-file", join(dir, "cert"), "--key-file", join(dir, "key")],
      ...[
        "--trusted-ca-file",
        join(dir, "ca"),
        "--client-cert-auth",
        "--auth-token-ttl=1",
        "--log-level=debug",
      ],
    ]);
    await member.start();
    tls = { ca: authority.cert, ...(await authority.issue({ commonName: "carol" })) };
  });

  afterAll(async () => {
    for (const client of clients) client.close();
    await member?.destroy();
    await rm(dir, { recursive: true, force: true });
  });

  test("names a missing client certificate", async () => {
    const stranger = connect({ tls: { ca: authority.cert }, unreachableAfterMs: 300 });
    await expect(stranger.kv.get("a")).rejects.toThrow("requires a client certificate");
  });

  test("manages users and roles, and logs in", async () => {
    const admin = connect({ username: "root", password: "r" });
    const { auth } = admin;
    await auth.addUser("root", "r");
    await auth.addRole("root");
    await auth.grantRole("root", "root");
    await auth.addUser("alice", "a");
    await auth.addRole("reader");
    await auth.grantPermission("reader", "read", "data/", { prefix: true });
    await auth.grantRole("alice", "reader");
    await auth.addUser("carol", undefined);
    await auth.enable();
    expect(await auth.status()).toMatchObject({ enabled: true });
    expect((await auth.listUsers()).users.sort()).toEqual(["alice", "carol", "root"]);
    expect((await auth.listRoles()).roles).toContain("reader");
    expect((await auth.getUser("alice")).roles).toEqual(["reader"]);
    const { permissions } = await auth.getRole("reader");
    expect(permissions).toEqual([{ type: "read", key: utf8("data/"), rangeEnd: utf8("data0") }]);
    await admin.kv.put("data/1", "x");

    const alice = connect({ username: "alice", password: "a" });
    expect((await alice.kv.get("data/1")).count).toBe(1);
    await expect(alice.kv.put("data/1", "y")).rejects.toMatchObject({ row: ErrPermissionDenied });
    await expect(connect({ username: "alice", password: "no" }).kv.get("data/1")).rejects.toMatchObject({
      row: ErrAuthFailed,
    });
    const { token } = await auth.authenticate("alice", "a");
    expect((await connect({ token }).kv.get("data/1")).count).toBe(1);
  });

  test("revokes permissions and roles, and deletes users and roles", async () => {
    const { auth } = connect({ username: "root", password: "r" });
    await auth.addUser("bob", "b");
    await auth.addRole("writer");
    await auth.grantPermission("writer", "write", "log/", { prefix: true });
    await auth.grantPermission("writer", "write", "one");
    await auth.grantRole("bob", "writer");
    await auth.revokePermission("writer", "log/", { prefix: true });
    expect((await auth.getRole("writer")).permissions.map(({ key }) => utf8Text(key))).toEqual(["one"]);
    await auth.revokeRole("bob", "writer");
    expect((await auth.getUser("bob")).roles).toEqual([]);
    await auth.deleteRole("writer");
    await auth.deleteUser("bob");
    expect((await auth.listRoles()).roles).not.toContain("writer");
    expect((await auth.listUsers()).users).not.toContain("bob");
  });

  test("follows changes of users and roles, and replaces expired tokens, under calls and watches", async () => {
    const admin = connect({ username: "root", password: "r" });
    const alice = connect({ username: "alice", password: "a" });
    const before = alice.watch.create("data/", { prefix: true, createdNotify: true });
    const responses = before[Symbol.asyncIterator]();
    await responses.next();
    await admin.auth.grantPermission("reader", "readwrite", "data/", { prefix: true });
    await alice.kv.put("data/2", "x");
    // Tokens live for one second after their last use here. This one ends after those of the clients.
    const { token } = await admin.auth.authenticate("alice", "a");
    await until(() =>
      member.log
        .split("deleted a simple token")
        .slice(1)
        .some((line) => line.includes(token)),
    );
    await alice.kv.put("data/3", "x");
    const after = alice.watch.create("data/", { prefix: true, createdNotify: true });
    expect((await after[Symbol.asyncIterator]().next()).value?.created).toBe(true);
    const event = (await responses.next()).value?.events[0];
    expect(utf8Text(event!.kv.key)).toBe("data/2");
  });

  test("takes the user from the certificate when there is no password", async () => {
    const carol = connect();
    await expect(carol.kv.get("data/1")).rejects.toMatchObject({ row: ErrPermissionDenied });
    const admin = connect({ username: "root", password: "r" });
    await admin.auth.grantRole("carol", "reader");
    expect((await carol.kv.get("data/1")).count).toBe(1);
    await admin.auth.disable();
    expect((await admin.kv.get("data/1")).count).toBe(1);
  });
});
