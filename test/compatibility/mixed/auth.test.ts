// Tests authentication in a cluster of etcd-ts and Go members. A token from one member is valid on every
// other at once, and all decide alike. The first test fails if our members check a token before they have
// applied its login (`Authorizer.isLate`).

import { afterAll, beforeAll, expect, test } from "vitest";
import { rpcpb } from "#proto";
import { have, TestClient, TestCluster } from "../../support/index.js";

const AUTH = rpcpb.Auth.method;
const KV = rpcpb.KV.method;
const ROUNDS = 30;
const [m, z] = [Buffer.from("m"), Buffer.from("z")];

let cluster: TestCluster;
let clients: TestClient[] = [];

beforeAll(async () => {
  if (!have("reference")) return;
  cluster = await TestCluster.start(["process", "reference", "process"], ["--bcrypt-cost=4"]);
  clients = cluster.endpoints.map((endpoint) => new TestClient(endpoint));
  const [client] = clients;
  for (const name of ["root", "alice"]) {
    await client.must(AUTH.userAdd, { name, password: name });
    await client.must(AUTH.roleAdd, { name });
    await client.must(AUTH.userGrantRole, { user: name, role: name });
  }
  const perm = { permType: 2, key: m, rangeEnd: Buffer.from("p") };
  await client.must(AUTH.roleGrantPermission, { name: "alice", perm });
  await client.must(AUTH.authEnable, {});
});
afterAll(async () => {
  for (const client of clients) client.close();
  await cluster?.destroy();
});

const logIn = async (client: TestClient, name: string): Promise<string> =>
  (await client.must(AUTH.authenticate, { name, password: name })).token;

/**
 * The reference waits only for the entry before a login, so it may reject the token until it has applied the
 * login too.
 */
async function knownToReference(token: string): Promise<void> {
  const ask = () => clients[1].unary(KV.range, { key: m }, { metadata: { token } });
  await expect.poll(ask).toHaveProperty("response");
}

/** What a member says to requests that alice may make, and to some that she may not. */
async function decisions(client: TestClient, token: string): Promise<string[]> {
  const options = { metadata: { token } };
  const outcomes = [
    await client.unary(KV.range, { key: m, serializable: true }, options),
    await client.unary(KV.put, { key: m }, options),
    await client.unary(rpcpb.Cluster.method.memberList, {}, options),
    await client.unary(KV.range, { key: z }, options),
    await client.unary(KV.put, { key: z }, options),
    await client.unary(KV.compact, { revision: 1n }, options),
  ];
  return outcomes.map((outcome) => ("response" in outcome ? "permitted" : outcome.message));
}

test.runIf(have("reference"))("a token from one member is valid on the others", async () => {
  const denied = "etcdserver: permission denied";
  const expected = ["permitted", "permitted", "permitted", denied, denied, denied];
  for (let i = 0; i < ROUNDS; i++) {
    const asked = clients[i % clients.length];
    const token = await logIn(asked, "alice");
    const all = await Promise.all([
      decisions(clients[0], token),
      knownToReference(token).then(() => decisions(clients[1], token)),
      decisions(clients[2], token),
    ]);
    expect(all).toEqual(clients.map(() => expected));
  }
});

test.runIf(have("reference"))("a revoked permission is gone on every member", async () => {
  const [client] = clients;
  const root = await logIn(client, "root");
  const token = await logIn(client, "alice");
  await knownToReference(token);
  const watches = clients.map((each) => each.bidi(rpcpb.Watch.method.watch, { metadata: { token } }));
  for (const watch of watches) {
    watch.send({ requestUnion: { case: "createRequest", value: { key: m } } });
    expect(await watch.message()).toMatchObject({ created: true, canceled: false });
  }
  const options = { metadata: { token: root } };
  await client.must(AUTH.userRevokeRole, { name: "alice", role: "alice" }, options);
  await client.must(KV.put, { key: m }, options);
  for (const each of clients) {
    const outcome = await each.unary(KV.range, { key: m }, { metadata: { token } });
    expect(outcome).toMatchObject({ message: "etcdserver: permission denied" });
  }
  // The reference lets a watch go on.
  for (const i of [0, 2]) expect(await watches[i].message()).toMatchObject({ canceled: true, events: [] });
  for (const watch of watches) watch.cancel();
});

test.runIf(have("reference"))("root may promote a learner through any member, whoever leads", async () => {
  const token = await logIn(clients[0], "root");
  await knownToReference(token);
  const options = { metadata: { token } };
  const { memberAdd, memberPromote } = rpcpb.Cluster.method;
  const { status, moveLeader } = rpcpb.Maintenance.method;
  const learner = { peerURLs: ["http://127.0.0.1:1"], isLearner: true };
  let ID = 0n;
  const add = async (): Promise<bigint> => {
    const outcome = await clients[0].unary(memberAdd, learner, options);
    if ("response" in outcome) ID = outcome.response.member?.ID ?? 0n;
    return ID;
  };
  // Members have to be connected for 5 s first.
  await expect.poll(add, { interval: 500 }).not.toBe(0n);
  const notReady = "etcdserver: can only promote a learner member which is in sync with leader";
  for (const next of clients.slice(0, 2)) {
    const targetID = (await next.must(status, {}, options)).header?.memberId;
    // All but the leader refuse.
    for (const client of clients) await client.unary(moveLeader, { targetID }, options);
    await expect.poll(async () => (await next.must(status, {}, options)).leader).toBe(targetID);
    for (const client of clients)
      expect(await client.unary(memberPromote, { ID }, options)).toMatchObject({ message: notReady });
  }
});
