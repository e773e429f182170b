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
import { newMember, newPlaces, shortcutsOf, TestClient } from "../../support/index.js";
import { runOurUtl } from "../cli/in-process.js";

const { Auth, KV, Lease } = rpcpb;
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
  onTestFinished(async () => {
    distances.mockRestore();
    steps.mockRestore();
    for (const member of members) await member.destroy();
    rmSync(root, { recursive: true });
  });
  await Promise.all(members.map((member) => member.start()));
  members.sort((a, b) => Number(a.etcd.member.isLeader) - Number(b.etcd.member.isLeader));
  const clients = members.map(({ endpoint }) => new TestClient(endpoint));
  onTestFinished(() => {
    for (const client of clients) client.close();
  });
  const { node } = members[2].etcd.member.driver;
  await until(() => node.status().members.every(({ match }) => match === node.last.index));

  /** Makes a call while the leader lacks the commit of `write`. It learns of it once the call waits for it. */
  async function after<W, T>(write: () => Promise<W>, call: (written: W) => Promise<T>): Promise<T> {
    // A recent confirmation lets the leader serve lease calls without a read.
    await clients[2].unary(KV.method.range, { key });
    lost.add(MessageType.AppResp);
    const written = await write();
    expect(node.visibleIndex).toBeGreaterThan(node.commitIndex);
    let isDone = false;
    const result = call(written).finally(() => (isDone = true));
    await until(() => isDone || members[2].etcd.member.readStatistics.confirmedCount > 0);
    lost.clear();
    return result;
  }
  return { members, clients, node, lost, after, distances };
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
