// A data directory of Go's etcd with authentication turned on: this server enforces it from its first request
// on.

import { expect, test } from "vitest";
import { rpcpb } from "#proto";
import { have, newMember, TestClient } from "../../support/index.js";

const AUTH = rpcpb.Auth.method;
const KV = rpcpb.KV.method;
const key = Buffer.from("k");
const other = Buffer.from("x");

async function writeWithReference(client: TestClient): Promise<void> {
  for (const name of ["root", "alice"]) {
    await client.must(AUTH.userAdd, { name, password: `${name}'s` });
    await client.must(AUTH.roleAdd, { name });
    await client.must(AUTH.userGrantRole, { user: name, role: name });
  }
  await client.must(AUTH.roleGrantPermission, { name: "alice", perm: { permType: 0, key } });
  await client.must(KV.put, { key, value: Buffer.from("v") });
  await client.must(AUTH.authEnable, {});
}

async function checkOurs(client: TestClient): Promise<void> {
  const empty = "etcdserver: user name is empty";
  expect(await client.unary(KV.range, { key })).toMatchObject({ message: empty });
  expect(await client.unary(KV.put, { key })).toMatchObject({ message: empty });
  expect(await client.unary(KV.range, { key, serializable: true })).toMatchObject({ message: empty });
  const wrong = await client.unary(AUTH.authenticate, { name: "alice", password: "root's" });
  expect(wrong).toHaveProperty("message", "etcdserver: authentication failed, invalid user ID or password");

  const { token } = await client.must(AUTH.authenticate, { name: "alice", password: "alice's" });
  const options = { metadata: { token } };
  const denied = { message: "etcdserver: permission denied" };
  expect((await client.must(KV.range, { key }, options)).kvs).toHaveLength(1);
  expect(await client.unary(KV.range, { key: other }, options)).toMatchObject(denied);
  expect(await client.unary(KV.put, { key }, options)).toMatchObject(denied);
}

test.runIf(have("reference"))("is opened with its users, roles and permissions in force", async () => {
  const theirs = newMember("reference", ["--bcrypt-cost=4"]);
  const ours = newMember("process", [], theirs.dataDir);
  try {
    await theirs.start();
    const before = new TestClient(theirs.endpoint);
    await before.ready();
    await writeWithReference(before);
    before.close();
    await theirs.stop();

    await ours.start();
    const client = new TestClient(ours.endpoint);
    await client.ready();
    await checkOurs(client);
    client.close();
  } finally {
    await ours.destroy();
    await theirs.destroy();
  }
});
