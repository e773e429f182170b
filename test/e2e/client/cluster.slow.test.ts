// A client of three members: calls, watches and leases move to another member when theirs is killed.

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { utf8Text } from "#base";
import { Client, type EtcdError, Session } from "#client";
import { ErrMemberNotLearner, ErrNotLeader, ErrUnhealthy } from "#proto";
import { until } from "#testing";
import { referenceRelease, selectedTargets, TestCluster } from "../../support/index.js";

describe.each(selectedTargets())("a client of three members of %s", (target) => {
  let cluster: TestCluster;
  let client: Client;

  beforeAll(async () => {
    cluster = await TestCluster.start([target, target, target], ["--grpc-keepalive-min-time=100ms"]);
    client = new Client({ endpoints: cluster.endpoints });
  });

  afterAll(async () => {
    client?.close();
    await cluster?.destroy();
  });

  test("spreads calls over all members", async () => {
    const members = new Set<bigint>();
    const call = async () => members.add((await client.kv.get("a", { serializable: true })).header.memberId);
    // A member gets no call before its handshake has finished.
    await expect.poll(async () => (await call()).size).toBe(3);
    members.clear();
    for (let i = 0; i < 50 && members.size < 3; i++) await call();
    expect(members.size).toBe(3);
  });

  test("finishes its calls when the endpoints are replaced, and loses no event", async () => {
    const names = [cluster.endpoints, cluster.endpoints.map((one) => one.replace("127.0.0.1", "localhost"))];
    const other = new Client({ endpoints: names[0] });
    const watcher = other.watch.create("moved/", { prefix: true, createdNotify: true });
    const responses = watcher[Symbol.asyncIterator]();
    await responses.next();
    const calls = Array.from({ length: 40 }, (_, i) => i);
    for (const round of [1, 2, 3, 4]) {
      const puts = calls.map((i) => other.kv.put(`moved/${i}`, ""));
      const reads = calls.map(() => other.kv.get("moved/", { prefix: true }));
      other.setEndpoints(names[round % 2]);
      await Promise.all([...puts, ...reads]);
    }
    let events = 0;
    while (events < 4 * calls.length) events += (await responses.next()).value!.events.length;
    expect(events).toBe(4 * calls.length);
    other.close();
  });

  test("names the leader, moves leadership, and rejects what a voter cannot do", async () => {
    const { leader } = await client.maintenance.status();
    const { members } = await client.cluster.list();
    const endpointOf = (id: bigint): string => members.find((one) => one.id === id)!.clientUrls[0];
    const other = members.find((one) => one.id !== leader)!;
    const refused = client.maintenance.moveLeader(other.id, { endpoint: endpointOf(other.id) });
    await expect(refused).rejects.toMatchObject({ row: ErrNotLeader });
    await client.maintenance.moveLeader(other.id, { endpoint: endpointOf(leader) });
    expect((await client.maintenance.status({ endpoint: endpointOf(other.id) })).leader).toBe(other.id);
    await expect(client.cluster.promote(other.id)).rejects.toMatchObject({ row: ErrMemberNotLearner });
    const is35 = target === "reference" && referenceRelease() === "3.5";
    const [earlier, present] = is35 ? ["3.4", "3.5.0"] : ["3.6", "3.7"];
    expect((await client.maintenance.downgrade("validate", earlier)).version).toBe(present);
  });

  test("adds and removes a learner", async () => {
    let id = 0n;
    // A member that has been connected for less than 5 s rejects changes.
    await until(async () => {
      try {
        id = (await client.cluster.addAsLearner(["http://127.0.0.1:1"])).member.id;
      } catch (error) {
        if ((error as EtcdError).row !== ErrUnhealthy) throw error;
      }
      return id !== 0n;
    });
    const { members } = await client.cluster.update(id, ["http://127.0.0.1:2"]);
    expect(members.find((one) => one.id === id)?.peerUrls).toEqual(["http://127.0.0.1:2"]);
    expect((await client.cluster.remove(id)).members).toHaveLength(3);
  });

  test("moves away from a frozen member", async () => {
    const other = new Client({ endpoints: cluster.endpoints });
    const session = await Session.create(other, { ttl: 10 });
    const watcher = other.watch.create("frozen/", { prefix: true });
    const events = watcher[Symbol.asyncIterator]();
    await until(() => watcher.isServed);
    const seen: string[] = [];
    for (const { pid } of cluster.members) {
      process.kill(pid, "SIGSTOP");
      const key = `frozen/${pid}`;
      while (!(await other.kv.put(key, "", { timeoutMs: 2000 }).then(() => true, isTransient)));
      await other.kv.get(key, { timeoutMs: 20_000 });
      // A put that timed out on the previous member can still be applied, after this one.
      while (!seen.includes(key)) {
        const { value } = await events.next();
        for (const { kv } of value!.events) seen.push(utf8Text(kv.key));
      }
      process.kill(pid, "SIGCONT");
    }
    expect(session.lost.aborted).toBe(false);
    await session.close();
    other.close();
  });

  test("loses no event and no lease when members are killed one after another", async () => {
    const events: string[] = [];
    const watcher = client.watch.create("f/", { prefix: true });
    const loop = (async () => {
      for await (const response of watcher)
        for (const { kv } of response.events) events.push(utf8Text(kv.key));
    })();
    await until(() => watcher.isServed);
    const { id } = await client.lease.grant(12);
    const kept = client.lease.keepAlive(id);
    const written: string[] = [];
    for (let killed = 0; killed < 3; killed++) {
      await cluster.members[killed].kill();
      for (let i = 0; i < 20; i++) {
        const key = `f/${killed}/${i}`;
        // A put that was cut off may have been done, so it is written until it succeeds.
        while (!(await client.kv.put(key, "", { lease: id, timeoutMs: 3000 }).then(() => true, isTransient)));
        written.push(key);
      }
      await cluster.members[killed].start();
    }
    await until(() => events.at(-1) === written.at(-1));
    expect([...new Set(events)]).toEqual(written);
    let left = kept.remainingMs;
    await until(() => {
      const before = left;
      left = kept.remainingMs;
      return left > before;
    }, "a renewal after all of that");
    kept.close();
    watcher.close();
    await loop;
  });
});

function isTransient(error: EtcdError): boolean {
  if (error.code === 14 || error.code === 4) return false;
  throw error;
}
