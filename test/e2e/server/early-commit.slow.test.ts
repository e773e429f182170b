// Tests a leader that does not know yet what a follower has acknowledged to a client. The followers' append
// responses are dropped, so only an early commit can complete a write.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { utf8 } from "#base";
import { MessageType, type RaftMessage, rpcpb } from "#proto";
import { RawNode, StepResult } from "#raft";
import { until } from "#testing";
import { LeaderLag } from "../../../src/server/leader-lag.js";
import { newMember, newPlaces, serverOf, shortcutsOf, TestClient } from "../../support/index.js";
import { runOurUtl } from "../cli/in-process.js";

const { Auth, KV, Lease, Maintenance, Watch } = rpcpb;
const key = utf8("key");

async function start(flags: readonly string[] = [], isOnDisk = false) {
  const root = mkdtempSync(join(tmpdir(), "etcd-test-early-"));
  const members = (await newPlaces(["a", "b", "c"])).map((place) =>
    newMember(
      "embedded",
      ["--election-timeout=5000", "--bcrypt-cost=4", ...flags],
      isOnDisk ? join(root, place.name) : undefined,
      place,
    ),
  );
  const lost = new Set<MessageType>();
  const { step } = RawNode.prototype;
  const steps = vi.spyOn(RawNode.prototype, "step").mockImplementation(function (
    this: RawNode,
    m: RaftMessage,
  ) {
    return lost.has(m.type) ? StepResult.Ok : step.call(this, m);
  });
  // On a busy machine, the first probes would show unlike distances.
  const distances = vi.spyOn(RawNode.prototype, "reportDistance").mockReturnValue();
  const waits = vi.spyOn(LeaderLag.prototype, "wait");
  onTestFinished(async () => {
    waits.mockRestore();
    distances.mockRestore();
    steps.mockRestore();
    for (const member of members) await member.destroy();
    rmSync(root, { recursive: true });
  });
  await Promise.all(members.map((member) => member.start()));
  members.sort(
    (a, b) => Number(serverOf(a.etcd).replica.isLeader) - Number(serverOf(b.etcd).replica.isLeader),
  );
  const clients = members.map(({ endpoint }) => new TestClient(endpoint));
  onTestFinished(() => {
    for (const client of clients) client.close();
  });
  const leader = serverOf(members[2].etcd).replica;
  const { node } = leader.driver;
  await until(() => node.status().members.every(({ match }) => match === node.last.index));

  /** Makes a call while the leader lacks the commit of `write`. It learns of it once the call waits for it. */
  async function after<W, T>(write: () => Promise<W>, call: (written: W) => Promise<T>): Promise<T> {
    // A recent confirmation lets the leader serve lease calls without a read.
    await clients[2].unary(KV.method.range, { key });
    lost.add(MessageType.AppResp);
    const written = await write();
    expect(node.visibleIndex).toBeGreaterThan(node.commitIndex);
    let isDone = false;
    waits.mockClear();
    const result = call(written).finally(() => (isDone = true));
    await until(() => isDone || waits.mock.calls.length > 0 || leader.reads.confirmedCount > 0);
    lost.clear();
    return result;
  }
  return { members, clients, node, lost, after, distances, waits };
}

test("the leader's responses reflect what a follower has acknowledged", async () => {
  const { clients, members, after, distances } = await start();
  const [follower, , leader] = clients;
  const grant = (ID: bigint) => () => follower.must(Lease.method.leaseGrant, { ID, TTL: 600n });
  const revoke = (ID: bigint) => () => follower.must(Lease.method.leaseRevoke, { ID });
  const put = (lease: bigint) => () => follower.must(KV.method.put, { key, lease });
  const ttl =
    (ID: bigint, keys = false) =>
    () =>
      leader.must(Lease.method.leaseTimeToLive, { ID, keys });
  // A Go member forwards a renewal in this way.
  const renew = (ID: bigint) => async () => {
    const body = Uint8Array.of(0x08, Number(ID));
    return (await fetch(`http://127.0.0.1:${members[2].place.peerPort}/leases`, { method: "POST", body }))
      .status;
  };
  expect((await after(put(0n), () => leader.must(KV.method.range, { key }))).count).toBe(1n);
  expect(await after(grant(1n), renew(1n))).toBe(200);
  expect(await after(revoke(1n), renew(1n))).toBe(404);
  expect((await after(grant(2n), ttl(2n))).grantedTTL).toBe(600n);
  expect((await after(put(2n), ttl(2n, true))).keys).toHaveLength(1);
  expect((await after(revoke(2n), ttl(2n))).TTL).toBe(-1n);

  const root = { name: "root", password: "secret" };
  await follower.must(Auth.method.userAdd, root);
  await follower.must(Auth.method.userGrantRole, { user: "root", role: "root" });
  const anonymous = await after(
    () => follower.must(Auth.method.authEnable, {}),
    () => leader.unary(KV.method.range, { key }),
  );
  expect(anonymous).toMatchObject({ message: "etcdserver: user name is empty" });
  const withToken = await after(
    () => follower.must(Auth.method.authenticate, root),
    ({ token }) => leader.unary(KV.method.range, { key, serializable: true }, { metadata: { token } }),
  );
  expect(withToken).toHaveProperty("response");
  await until(() => distances.mock.calls.some(([, ms]) => ms > 0), "the probes reach Raft");
});

test("the leader's lease lists, hashes and snapshots have what a follower has acknowledged", async () => {
  const { clients, after } = await start([], true);
  const [follower, , leader] = clients;
  const put = (value: string) => () => follower.must(KV.method.put, { key, value: utf8(value) });
  const { leases } = await after(
    () => follower.must(Lease.method.leaseGrant, { ID: 1n, TTL: 600n }),
    () => leader.must(Lease.method.leaseLeases, {}),
  );
  expect(leases).toMatchObject([{ ID: 1n }]);
  expect((await after(put("a"), () => leader.must(Maintenance.method.hashKV, {}))).hashRevision).toBe(2n);
  const { messages } = await after(put("the last value"), () =>
    leader.serverStream(Maintenance.method.snapshot, {}).all(),
  );
  expect(Buffer.concat(messages.map(({ blob }) => blob)).includes("the last value")).toBe(true);
});

test("the leader follows the permissions that a follower has acknowledged, but needs no quorum for that", async () => {
  const { clients, after, lost, waits } = await start();
  const [follower, , leader] = clients;
  for (const name of ["root", "app"]) {
    await follower.must(Auth.method.userAdd, { name, password: "secret" });
    await follower.must(Auth.method.roleAdd, { name });
    await follower.must(Auth.method.userGrantRole, { user: name, role: name });
  }
  await follower.must(Auth.method.authEnable, {});
  const logIn = async (name: string) => {
    const { token } = await leader.must(Auth.method.authenticate, { name, password: "secret" });
    return { metadata: { token } };
  };
  const [root, app] = [await logIn("root"), await logIn("app")];
  const grant = () =>
    follower.must(Auth.method.roleGrantPermission, { name: "app", perm: { permType: 2, key } }, root);
  const revoke = () => follower.must(Auth.method.roleRevokePermission, { role: "app", key }, root);
  const get = () => leader.unary(KV.method.range, { key, serializable: true }, app);
  const watch = (stream = leader.bidi(Watch.method.watch, app)) => {
    stream.send({ requestUnion: { case: "createRequest", value: { key } } });
    return stream.message();
  };
  const open = leader.bidi(Watch.method.watch, app);
  expect(await watch(open)).toMatchObject({ canceled: true });

  expect(await after(grant, () => watch(open))).toMatchObject({ canceled: false });
  expect(await after(revoke, get)).toMatchObject({ message: "etcdserver: permission denied" });
  expect(await after(grant, () => watch())).toMatchObject({ canceled: false });
  expect(await after(revoke, () => watch())).toMatchObject({ canceled: true });
  expect(await after(grant, () => leader.unary(KV.method.put, { key }, app))).toHaveProperty("response");

  // From here on the leader commits nothing. Only the first read after a change of roles waits.
  lost.add(MessageType.AppResp);
  waits.mockClear();
  await follower.must(KV.method.put, { key }, root);
  expect(await get()).toHaveProperty("response");
  expect(waits).not.toHaveBeenCalled();
  await follower.must(Auth.method.roleAdd, { name: "other" }, root);
  lost.add(MessageType.HeartbeatResp);
  for (let i = 0; i < 3; i++) expect(await get()).toHaveProperty("response");
  expect(waits).toHaveBeenCalledOnce();
});

test("reads go on while no follower can persist what the leader has announced", async () => {
  const { clients, node, lost } = await start();
  lost.add(MessageType.App);
  const put = clients[2].unary(KV.method.put, { key });
  await until(() => node.visibleIndex > node.commitIndex);
  for (const client of clients) expect((await client.must(KV.method.range, { key })).count).toBe(0n);
  lost.clear();
  await put;
});

test.each(["--force-new-cluster", "recover"])(
  "%s on the leader keeps a write that it never committed",
  async (way) => {
    const { clients, members, node, lost } = await start([], true);
    lost.add(MessageType.AppResp);
    await clients[0].must(KV.method.put, { key });
    for (const member of members) await member.stop();
    expect(node.commitIndex).toBeLessThan(node.last.index);
    const survivor = members[2];
    if (way === "recover")
      expect(await runOurUtl(way, "--data-dir", survivor.dataDir)).toMatchObject({ code: 0 });
    await survivor.start(way === "recover" ? [] : [way]);
    await clients[2].ready();
    expect((await clients[2].must(KV.method.range, { key })).count).toBe(1n);
  },
);

test("without the gate, only reads take the shortcut", async () => {
  const { clients, members } = await start(["--feature-gates=EarlyCommit=false"]);
  for (let i = 0; i < 20; i++) await clients[0].must(KV.method.put, { key });
  await clients[0].must(KV.method.range, { key });
  expect((await shortcutsOf(members[0].clientUrl)).commits).toBe(0);
  expect((await shortcutsOf(members[2].clientUrl)).reads).toBeGreaterThan(0);
});
