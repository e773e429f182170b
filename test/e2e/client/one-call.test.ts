// Tests the recipes that take a single call: locks, leadership, registrations, views, typed keys and
// transactions.

import { expect, test } from "vitest";
import {
  type Change,
  Client,
  compare,
  type EtcdError,
  json,
  type KeyValue,
  op,
  type Transaction,
  type View,
} from "#client";
import { until } from "#testing";
import type { ProcessMember } from "../../support/index.js";
import { newMember } from "../../support/index.js";
import { startMember } from "./member.js";

let member: ProcessMember;
let client: Client;

startMember("process", (started) => {
  ({ member, client } = started);
});

async function textAt(key: string): Promise<string | undefined> {
  return client.namespace("").get(key);
}

test("lock: has one holder at a time across processes, and leaves nothing behind", async () => {
  const other = new Client({ endpoints: [member.endpoint] });
  const revisions: number[] = [];
  let holders = 0;
  const work = async ({ revision }: { revision: number }): Promise<string> => {
    expect(++holders).toBe(1);
    revisions.push(revision);
    await client.kv.put("inside", "x");
    holders--;
    return "done";
  };
  const runs = [client, other, client, other].map((one) => one.lock("l/one", { ttl: 5 }, work));
  expect(await Promise.all(runs)).toEqual(["done", "done", "done", "done"]);
  expect(revisions).toEqual([...new Set(revisions)].sort((a, b) => a - b));
  {
    await using lock = await client.lock("l/one");
    expect(await lock.whileHeld([op.put("inside", "y")])).toBe(true);
    const waiting = other.lock("l/one", { signal: AbortSignal.timeout(50) });
    await expect(waiting).rejects.toThrow("context canceled: The operation was aborted due to timeout");
  }
  other.close();
  await until(async () => (await client.lease.leases()).leases.length === 0);
  expect((await client.kv.get("l/", { prefix: true })).count).toBe(0);
});

test("lock: its signal reports a loss at once, and the call fails", async () => {
  let reason: unknown;
  const run = client.lock("l/lost", async (lock) => {
    await client.kv.delete(lock.key);
    await until(() => lock.signal.aborted);
    reason = lock.signal.reason;
  });
  await expect(run).rejects.toThrow("the lock was lost: its key was deleted");
  expect((reason as EtcdError).message).toContain("the lock was lost");
});

test("lock and lead: keep waiting when their lease or their key is deleted meanwhile", async () => {
  const other = new Client({ endpoints: [member.endpoint] });
  const waits = [() => other.lock("l/wait", () => {}), () => other.lead("l/wait", "host-9", () => {})];
  const losses = [
    ({ lease }: KeyValue) => client.lease.revoke(lease),
    ({ key }: KeyValue) => client.kv.delete(key),
  ];
  for (const wait of waits)
    for (const lose of losses) {
      const first = await client.lock("l/wait");
      const waiting = wait();
      const newer = { prefix: true, minCreateRevision: first.revision + 1 };
      const waitingKeys = async (): Promise<KeyValue[]> => (await client.kv.get("l/wait/", newer)).kvs;
      await until(async () => (await waitingKeys()).length === 1);
      await lose((await waitingKeys())[0]);
      await Promise.all([first.unlock(), waiting]);
    }
  other.close();
});

test("lock and lead: a closed client holds nothing", async () => {
  const closing = new Client({ endpoints: [member.endpoint] });
  let running = 0;
  const work = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
    running++;
    await until(() => signal.aborted);
  };
  const runs = [closing.lock("l/closed", work), closing.lead("e/closed", "host-7", work)];
  const ends = Promise.allSettled(runs);
  await until(() => running === 2);
  closing.close();
  for (const end of await ends)
    expect(String((end as PromiseRejectedResult).reason)).toContain("the client was closed");
});

test("lead: leads again after a loss, resigns on abort, and ends with its work", async () => {
  const abort = new AbortController();
  const terms: number[] = [];
  const reported: string[] = [];
  const leading = client.lead(
    "e",
    "host-7",
    async ({ key, revision, signal }) => {
      terms.push(revision);
      expect(await textAt(new TextDecoder().decode(key))).toBe("host-7");
      if (terms.length === 1) await client.kv.delete(key);
      await until(() => signal.aborted);
      signal.throwIfAborted();
    },
    { signal: abort.signal, onRetry: ({ message }) => void reported.push(message) },
  );
  await until(() => terms.length === 2);
  abort.abort();
  await leading;
  expect(reported).toEqual(["etcdclient: the leadership was lost: its key was deleted"]);
  expect(terms[1]).toBeGreaterThan(terms[0]);
  expect((await client.kv.get("e/", { prefix: true })).count).toBe(0);
  await client.lead("e", "host-8", async (leadership) => leadership.proclaim("done"));
  const failing = client.lead("e", "host-8", () => {
    throw new Error("no");
  });
  await expect(failing).rejects.toThrow("no");
});

test("register: restores its key after its lease and key were deleted, and removes it on shutdown", async () => {
  const registration = await client.register("s/1", "10.0.0.1:80", { ttl: 5 });
  expect(await textAt("s/1")).toBe("10.0.0.1:80");
  const { kvs } = await client.kv.get("s/1");
  await client.lease.revoke(kvs[0].lease);
  await until(async () => (await textAt("s/1")) !== undefined);
  await registration.update("10.0.0.2:80");
  await client.kv.delete("s/1");
  await until(async () => (await textAt("s/1")) === "10.0.0.2:80");
  await registration.close();
  expect(await textAt("s/1")).toBe(undefined);
  const abort = new AbortController();
  await client.register("s/2", "x", { signal: abort.signal });
  abort.abort();
  await until(async () => (await textAt("s/2")) === undefined);
});

interface Settings {
  readonly size: number;
}

function settings(value: unknown): Settings {
  if (typeof (value as Settings)?.size !== "number") throw new Error("size must be a number");
  return value as Settings;
}

test("view: follows changes, keeps the last valid value, and resumes after a compaction", async () => {
  const keys = client.namespace("v/").as(json(settings));
  await keys.put("a", { size: 1 });
  await keys.put("gone", { size: 2 });
  await client.kv.put("v/bad", "{");
  await using view: View<Settings> = await client.view("v/", { codec: json(settings) });
  expect([...view]).toEqual([
    ["v/a", { size: 1 }],
    ["v/gone", { size: 2 }],
  ]);
  expect([...view.invalid.keys()]).toEqual(["v/bad"]);
  expect(view.stale).toBe(false);
  const seen: Change<Settings>[] = [];
  const loop = (async () => {
    for await (const change of view.changes()) seen.push(change);
  })();
  await keys.put("a", { size: 3 });
  await client.kv.put("v/a", '{"size":"large"}');
  await until(() => seen.length === 2);
  expect(view.get("v/a")).toEqual({ size: 3 });
  expect(view.invalid.get("v/a")?.message).toBe("the value of v/a cannot be read: size must be a number");
  expect(seen.map(({ type, previous }) => [type, previous])).toEqual([
    ["put", { size: 1 }],
    ["invalid", { size: 3 }],
  ]);

  await member.kill();
  await until(() => view.stale);
  expect(view.get("v/a")).toEqual({ size: 3 });
  await member.start();
  const other = new Client({ endpoints: [member.endpoint] });
  await other.kv.txn({ success: [op.delete("v/gone"), op.delete("v/bad"), op.put("v/a", '{"size":4}')] });
  await other.kv.compact((await other.kv.put("x", "")).header.revision);
  other.close();
  await until(() => seen.length === 5);
  expect(
    seen
      .slice(2)
      .map(({ type, key }) => `${type} ${key}`)
      .sort(),
  ).toEqual(["delete v/bad", "delete v/gone", "put v/a"]);
  expect([...view]).toEqual([["v/a", { size: 4 }]]);
  await until(() => !view.stale);
  view.close();
  await loop;
});

test("view: shows the current content of a server that has lost its data", async () => {
  await using server = await newMember("embedded").start();
  const outside = new Client({ endpoints: [server.clientUrl] });
  for (const key of ["v/a", "v/gone", "v/a"]) await outside.kv.put(key, "old");
  await using view = await outside.view("v/");
  const changes = view.changes();
  await server.stop();
  await server.start();
  await server.client().kv.put("v/a", "new");
  const seen = [(await changes.next()).value, (await changes.next()).value];
  expect(seen.map(({ type, key, previous }) => [type, key, previous])).toEqual([
    ["delete", "v/gone", "old"],
    ["put", "v/a", "old"],
  ]);
  expect([...view]).toEqual([["v/a", "new"]]);
  await server.client().kv.put("v/b", "next");
  expect((await changes.next()).value).toMatchObject({ type: "put", key: "v/b", revision: 3 });
  outside.close();
});

test("namespace: accesses typed keys by their short names", async () => {
  const app = client.namespace("n/").as(json<number>());
  const changes: Change<number>[] = [];
  const abort = new AbortController();
  const startRevision = (await client.kv.get("n")).header.revision + 1;
  const loop = (async () => {
    for await (const change of app.watch("c", { startRevision, signal: abort.signal })) changes.push(change);
  })();
  expect(await app.get("count")).toBe(undefined);
  const add = (count = 0): number => count + 1;
  await Promise.all(Array.from({ length: 10 }, () => app.update("count", add)));
  expect(await app.get("count")).toBe(10);
  await app.namespace("sub/").put("x", 5);
  expect([...(await app.list())]).toEqual([
    ["count", 10],
    ["sub/x", 5],
  ]);
  expect(await app.delete("count")).toBe(true);
  expect(await app.delete("count")).toBe(false);
  await until(() => changes.length === 11);
  abort.abort();
  await loop;
  expect(changes.at(-1)).toMatchObject({ type: "delete", key: "count", previous: 10 });
  expect(changes.map((change) => change.type === "put" && change.value).slice(0, 10)).toEqual([
    1, 2, 3, 4, 5, 6, 7, 8, 9, 10,
  ]);
  await client.kv.put("n/bad", "{");
  await expect(app.get("bad")).rejects.toThrow(/^the value of bad cannot be read: /);
  await expect(app.update("sub/x", () => undefined as never)).rejects.toThrow("must return the new value");
  const lists = app.as(json<number[]>());
  await lists.put("list", [1]);
  const append = (list: number[] = []) => {
    list.push(2);
    return list;
  };
  await lists.update("list", append);
  expect(await lists.get("list")).toEqual([1, 2]);
  const { header } = await client.kv.get("a");
  await lists.update("list", (list) => list!);
  expect((await client.kv.get("a")).header.revision).toBe(header.revision);
});

test("namespace and view: keys that are not UTF-8 stay distinct, and can be used by their names", async () => {
  const app = client.namespace("b/");
  for (const byte of [0xfe, 0xff]) await client.kv.put(Uint8Array.of(0x62, 0x2f, byte), `${byte}`);
  const view = await app.view();
  expect([...view.values()]).toEqual(["254", "255"]);
  const names = [...(await app.list()).keys()];
  expect(names).toEqual([...view.keys()]);
  await app.update(names[0], (value) => `${value}!`);
  expect(await app.delete(names[1])).toBe(true);
  await until(() => view.size === 1 && view.get(names[0]) === "254!");
  view.close();
});

test("stm: moves money between accounts without losing any", async () => {
  const accounts = client.namespace("m/").as(json<number>());
  await client.kv.txn({ success: [op.put("m/a", "100"), op.put("m/b", "100")] });
  const move = (from: string, to: string, sum: number): Promise<boolean> =>
    accounts.stm(async (tx) => {
      const [left, right] = [(await tx.get(from)) ?? 0, (await tx.get(to)) ?? 0];
      if (left < sum) return false;
      tx.put(from, left - sum);
      tx.put(to, right + sum);
      expect(await tx.get(from)).toBe(left - sum);
      return true;
    });
  const moves = Array.from({ length: 12 }, (_, i) => (i % 3 === 0 ? move("b", "a", 30) : move("a", "b", 20)));
  await Promise.all(moves);
  const { kvs } = await client.kv.get("m/", { prefix: true });
  expect(kvs.reduce((sum, { value }) => sum + Number(new TextDecoder().decode(value)), 0)).toBe(200);
  expect(await client.stm(async (tx) => tx.get("m/a"))).toBe(`${await accounts.get("a")}`);
  await client.kv.txn({
    compare: [compare.version("m/a", ">", 0)],
    success: [op.delete("m/", { prefix: true })],
  });
});

test("stm: reads that are made at the same time show one revision, and no change is lost", async () => {
  const pair = client.namespace("p/").as(json<number>());
  await Promise.all([pair.put("a", 0), pair.put("b", 0)]);
  const both = (tx: Transaction<number>) => Promise.all([tx.get("a"), tx.get("b"), tx.get("a")]);
  const add = () =>
    pair.stm(async (tx) => {
      const [a, b] = await both(tx);
      tx.put("a", a! + 1);
      tx.put("b", b! + 1);
    });
  const read = async () => {
    const [a, b, again] = await pair.stm(both);
    expect([b, again]).toEqual([a, a]);
  };
  const times = Array.from({ length: 20 });
  const repeat = async (work: () => Promise<void>) => {
    for (const _ of times) await work();
  };
  await Promise.all([repeat(add), repeat(add), repeat(add), ...times.map(() => repeat(read))]);
  expect(await pair.get("a")).toBe(60);
  // A read that fails is not the one that the others wait for.
  const rest = await client.stm((tx) => Promise.allSettled([tx.get(7 as never), tx.get("p/a")]));
  expect(rest).toMatchObject([{ status: "rejected" }, { value: "60" }]);
});

test("status: says which endpoints can be reached, and why not", async () => {
  const watching = new Client({ endpoints: [member.endpoint, "127.0.0.1:1"] });
  const seen: string[] = [];
  for await (const { type, endpoint, cause } of watching.status()) {
    seen.push(`${type} ${endpoint} ${cause?.message ?? ""}`);
    if (seen.length === 2) await member.kill();
    if (seen.length > 2 && seen.at(-1)?.includes("refused")) break;
  }
  expect(seen.slice(0, 2).sort()).toEqual([
    `connected ${member.endpoint} `,
    "disconnected 127.0.0.1:1 connection refused; nothing listens there",
  ]);
  // That the connection was lost comes first, unless the next one has been refused by then.
  expect(seen.at(-1)).toBe(`disconnected ${member.endpoint} connection refused; nothing listens there`);
  watching.close();
});
