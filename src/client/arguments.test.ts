// Tests that invalid arguments from JavaScript are rejected with a clear message before anything is sent.

import { describe, expect, test } from "vitest";
import { Client, compare, json, op } from "#client";
import { FakeCluster } from "./testkit.js";

/** Calls with arguments that TypeScript would reject. */
// biome-ignore lint/suspicious/noExplicitAny: the subject of this test
type Untyped = any;

const cases: readonly [call: string, run: (client: Untyped) => unknown, text: string | RegExp][] = [
  ["get()", (c) => c.kv.get(), "the key must be a string or a Uint8Array, not undefined"],
  ["put(k, 5)", (c) => c.kv.put("k", 5), "the value must be a string or a Uint8Array, not the number 5"],
  ["put(k, {})", (c) => c.kv.put("k", {}), "the value must be a string or a Uint8Array, not an object"],
  ["get, limit", (c) => c.kv.get("k", { limit: "5" }), 'limit must be a whole number, not "5"'],
  [
    "get, revision",
    (c) => c.kv.get("k", { revision: 5n }),
    "revision must be a whole number, not the bigint 5n",
  ],
  [
    "get, order",
    (c) => c.kv.get("k", { sort: { order: "asc" } }),
    'sort.order must be one of "none", "ascend", "descend", not "asc"',
  ],
  [
    "compare >=",
    () => (compare as Untyped).version("k", ">=", 1),
    'the operator of a comparison must be one of "=", "!=", ">", "<", not ">="',
  ],
  [
    "compare 1.5",
    () => compare.version("k", "=", 1.5),
    "the version must be a whole number, not the number 1.5",
  ],
  [
    "txn, operation",
    (c) => c.kv.txn({ success: [{ put: "k" }] }),
    "an operation must be made with `op`, not an object",
  ],
  [
    "txn, condition",
    (c) => c.kv.txn({ compare: [true], success: [op.put("a", "b")] }),
    "a condition must be made with `compare`, not true",
  ],
  [
    "put, lease",
    (c) => c.kv.put("k", "v", { lease: 7 }),
    "the lease must be the id that `lease.grant` returned, a bigint, not the number 7",
  ],
  ["grant", (c) => c.lease.grant("60"), 'the TTL in seconds must be a whole number, not "60"'],
  [
    "watch, filters",
    (c) => c.watch.create("k", { filters: ["PUT"] }),
    'a filter must be one of "put", "delete", not "PUT"',
  ],
  [
    "remove",
    (c) => c.cluster.remove("8e9e"),
    'the member id must be the `id` that `cluster.list` returned, a bigint, not "8e9e"',
  ],
  [
    "txn, options of another library",
    (c) => c.kv.txn({ if: [], else: [op.put("a", "b")] }),
    'a transaction has no option "if"; did you mean "compare"?',
  ],
  [
    "delete, misspelt",
    (c) => c.kv.delete("a/", { prefx: true }),
    'delete has no option "prefx"; did you mean "prefix"?',
  ],
  ["get", (c) => c.kv.get("a", { timeout: 5 }), 'get has no option "timeout"; did you mean "timeoutMs"?'],
  [
    "op.put",
    () => (op as Untyped).put("a", "b", { ttl: 5 }),
    'put has no option "ttl"; did you mean "lease"?',
  ],
  ["get, no object", (c) => c.kv.get("a", "b"), 'the options of get must be an object, not "b"'],
  [
    "txn, call",
    (c) => c.kv.txn({}, { repeatible: true }),
    'txn has no option "repeatible"; did you mean "repeatable"?',
  ],
  ["grant", (c) => c.lease.grant(5, { ID: 7n }), 'LeaseGrant has no option "ID"; did you mean "id"?'],
  [
    "status",
    (c) => c.maintenance.status({ endpoints: "a" }),
    'Status has no option "endpoints"; did you mean "endpoint"?',
  ],
  [
    "watch",
    (c) => c.watch.create("a", { startRevison: 5 }),
    'watch.create has no option "startRevison"; did you mean "startRevision"?',
  ],
  [
    "get, timeoutMs",
    (c) => c.kv.get("a", { timeoutMs: "5s" }),
    'timeoutMs must be a number of milliseconds, not "5s"',
  ],
  [
    "get, signal",
    (c) => c.kv.get("a", { signal: new AbortController() }),
    "signal must be an AbortSignal, not an object",
  ],
  [
    "watch, signal",
    (c) => c.watch.create("a", { signal: 5 }),
    "signal must be an AbortSignal, not the number 5",
  ],
  [
    "lock, ttl",
    (c) => c.lock("a", { ttl: 0 }, () => {}),
    "ttl must be a whole number of seconds, more than 0, not the number 0",
  ],
  ["lock, order", (c) => c.lock("a", () => {}, { ttl: 5 }), "work must be a function, not an object"],
  ["txn, no list", (c) => c.kv.txn({ success: op.put("a", "b") }), "success must be a list, not an object"],
  ["json, a schema", () => json({ parse: () => 5 } as Untyped), "parse must be a function, not an object"],
  ["lead", (c) => c.lead("a", "b"), "work must be a function, not undefined"],
  [
    "view, codec",
    (c) => c.view("a", { codec: json }),
    "the codec must be one such as json(schema), text or bytes, not a function",
  ],
  [
    "endpoints",
    (c) => c.setEndpoints(2379),
    'endpoints must be a list such as ["127.0.0.1:2379"], not the number 2379',
  ],
];

test("an endpoint string may contain a whole list of endpoints", () => {
  const client = new Client({ endpoints: "a:1\nb:2,c:3\n" });
  expect(client.endpoints).toEqual(["a:1", "b:2", "c:3"]);
  client.setEndpoints(["a:1, b:2", "d:4"]);
  expect(client.endpoints).toEqual(["a:1", "b:2", "d:4"]);
  client.close();
});

test("the error for an endpoint that is not a string names that endpoint", () => {
  expect(() => new Client({ endpoints: ["a:1", undefined as never] })).toThrow(
    'endpoints[1] must be a string such as "127.0.0.1:2379", not undefined',
  );
});

test("a misspelled client option is rejected with a suggestion", () => {
  const endpoints = ["127.0.0.1:2379"];
  expect(() => new Client({ endpoints, user: "root" } as never)).toThrow(
    'a client has no option "user"; did you mean "username"?',
  );
  expect(() => new Client({ endpoints, timeout: 5 } as never)).toThrow('did you mean "callTimeoutMs"?');
  expect(() => new Client({ hosts: endpoints } as never)).toThrow('did you mean "endpoints"?');
  expect(() => new Client({ endpoints, tls: { certs: "x" } } as never)).toThrow(
    'tls has no option "certs"; did you mean "cert"?',
  );
});

test("a method that returns a promise never throws synchronously", async () => {
  const client: Untyped = new FakeCluster().client();
  for (const call of [
    () => client.lock("a", { signl: 5 }),
    () => client.view("a", { signl: 5 }),
    () => client.stm(() => {}, { signl: 5 }),
    () => client.namespace("a").view("", { signl: 5 }),
    () => client.namespace("a").update("", () => 1, { signl: 5 }),
  ])
    await expect(call()).rejects.toThrow('has no option "signl"');
  client.close();
  await expect(client.kv.get("a")).rejects.toThrow("context canceled: the client was closed");
});

test("the compiler rejects invalid arguments too", () => {
  const calls = async (client: Client): Promise<void> => {
    // @ts-expect-error the names are those of another library
    await client.kv.txn({ if: [], else: [] });
    // @ts-expect-error misspelt
    await client.kv.delete("a/", { prefx: true });
    const options = { timeout: 5 };
    // @ts-expect-error also when the object comes from elsewhere
    await client.kv.get("a", options);
  };
  expect(calls).toBeTypeOf("function");
});

test.each([undefined, "127.0.0.1:2379", {}])(
  "the client configuration %j is rejected for its missing endpoints",
  (config) => {
    expect(() => new Client(config as never)).toThrow(
      'endpoints must be a list such as ["127.0.0.1:2379"], not undefined',
    );
  },
);

describe("invalid arguments are rejected", () => {
  test.each(cases)("%s", async (_call, run, text) => {
    const cluster = new FakeCluster();
    const client: Client = cluster.client();
    const error = await (async () => run(client))().catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(TypeError);
    expect((error as Error).message).toEqual(typeof text === "string" ? text : expect.stringMatching(text));
    expect([cluster.calls, cluster.streams]).toEqual([[], []]);
    client.close();
  });
});
