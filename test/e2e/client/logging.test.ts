// Tests that a client, everything that it hands out, and its errors can be printed and serialized, and show no
// secret. The suite `package` does the same with pino and winston.

import { inspect } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import * as library from "#client";
import { Client, Election, type EtcdError, Mutex, Session, WatchCanceledError } from "#client";
import { Etcd } from "#embed";
import { ErrLeaseNotFound, rpcpb } from "#proto";
import * as etcd3Errors from "../../../src/compat/etcd3/errors.js";
import { Etcd3 } from "../../../src/compat/etcd3/index.js";
import { Authority } from "./certificates.js";

const PASSWORD = "hunter2-password";
const PASSPHRASE = "hunter2-passphrase";

/** Everything that a logger can reach, with bytes as text. */
function reachableFrom(value: unknown, seen = new Set<unknown>()): string {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("latin1");
  if (typeof value !== "object" || value === null) return typeof value === "string" ? value : "";
  if (seen.has(value)) return "";
  seen.add(value);
  const parts = value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
  return parts.map((part) => reachableFrom(part, seen)).join(" ");
}

test("nothing that a client hands out shows a password, a token or a key", async () => {
  await using cluster = await Etcd.cluster(1, { memory: true });
  const [endpoint] = cluster.endpoints;
  const { auth } = cluster.client();
  await auth.addUser("root", PASSWORD);
  await auth.addRole("root");
  await auth.grantRole("root", "root");
  await auth.enable();

  const authority = await Authority.create();
  const { cert, key } = await authority.issue({ commonName: "app" });
  const endpoints = [`http://root:${PASSWORD}@${endpoint.replace("http://", "")}`];
  const client = new Client({
    endpoints,
    username: "root",
    password: PASSWORD,
    tls: { cert, key, passphrase: PASSPHRASE },
  });
  const { token } = await client.call(rpcpb.Auth.method.authenticate, { name: "root", password: PASSWORD });
  const withToken = new Client({ endpoints, token, tls: { cert, key } });
  const etcd3 = new Etcd3({ hosts: endpoints, auth: { username: "root", password: PASSWORD } });
  onTestFinished(() => {
    for (const each of [client, withToken, etcd3]) each.close();
  });

  const metadata = { token };
  const session = await Session.create(withToken, { metadata });
  const election = new Election(withToken, "election", { metadata });
  const handles = {
    client,
    withToken,
    namespace: client.namespace("a/"),
    view: await withToken.view("a/"),
    watcher: withToken.watch.create("a", { metadata }),
    keepAlive: withToken.lease.keepAlive(session.lease),
    status: withToken.status(),
    lock: await withToken.lock("lock"),
    registration: await withToken.register("registered", "here"),
    session,
    mutexLock: await new Mutex(session, "mutex").lock(),
    election,
    leadership: await election.campaign(session, "me"),
    error: await client.kv.put("a", "b", { lease: 7n }).catch((error: unknown) => error),
    etcd3,
    etcd3Watcher: await etcd3.watch().key("a").create(),
    etcd3Lock: await etcd3.lock("etcd3").acquire(),
  };
  const secrets = [PASSWORD, PASSPHRASE, token, key.split("\n")[1]];
  const leaking = Object.entries(handles).filter(([, handle]) => {
    const shown = inspect(handle, { depth: 8 }) + reachableFrom(handle);
    return secrets.some((secret) => shown.includes(secret));
  });
  expect(leaking.map(([name]) => name)).toEqual([]);
  await handles.etcd3Lock.release();

  const summary = { endpoints: [`http://${endpoint.replace("http://", "")}`], isClosed: false };
  expect(JSON.parse(JSON.stringify(client))).toEqual(summary);
  expect(inspect(client)).toBe(`Client ${inspect(summary)}`);
  expect(JSON.parse(JSON.stringify(handles.error))).toMatchObject({ row: ErrLeaseNotFound, key: "a" });
});

test("the error of a compacted watch can be serialized, also as the cause of an etcd3 error", async () => {
  await using cluster = await Etcd.cluster(1, { memory: true });
  const client = cluster.client();
  await client.kv.put("a", "1");
  const { header } = await client.kv.put("a", "2");
  await client.kv.compact(header.revision);
  const watcher = client.watch.create("a", { startRevision: 1 })[Symbol.asyncIterator]();
  const error = (await watcher.next().catch((thrown: unknown) => thrown)) as WatchCanceledError;
  expect(error).toBeInstanceOf(WatchCanceledError);
  expect(error.header?.memberId).toBe(header.memberId);
  const shown = { compactRevision: header.revision, header: { memberId: String(header.memberId) } };
  expect(JSON.parse(JSON.stringify(error))).toMatchObject(shown);
  expect(JSON.parse(JSON.stringify(etcd3Errors.castGrpcError(error)))).toMatchObject({ cause: shown });
});

test("every exported error class can be serialized", () => {
  const classes = [...Object.values(library), ...Object.values(etcd3Errors)].filter(
    (each) => typeof each === "function" && each.prototype instanceof Error,
  ) as (new (
    ...parts: unknown[]
  ) => Error)[];
  expect(classes).toEqual(expect.arrayContaining([WatchCanceledError, etcd3Errors.EtcdLeaseInvalidError]));
  for (const Class of classes) expect(() => JSON.stringify(new Class(1, "text")), Class.name).not.toThrow();
});

test("a row of the error table takes the mark of a logger, but cannot be changed", () => {
  const mark = Symbol("seen");
  expect(Reflect.set(ErrLeaseNotFound, mark, true)).toBe(true);
  expect(Reflect.deleteProperty(ErrLeaseNotFound, mark)).toBe(true);
  expect(Reflect.set(ErrLeaseNotFound, "message", "changed")).toBe(false);
});

test.each(["credentials", "tls"])("a string as the option %s is rejected without quoting it", (option) => {
  const create = () => new Client({ endpoints: ["127.0.0.1:1"], [option]: PASSWORD });
  expect(create).toThrow(TypeError);
  expect(create).not.toThrow(PASSWORD);
});

test("credentials that return a bare token are rejected without quoting it", async () => {
  await using client = new Client({ endpoints: ["127.0.0.1:1"], credentials: () => PASSWORD as never });
  const error = (await client.logIn().catch((error: unknown) => error)) as EtcdError;
  expect(error.cause).toBeInstanceOf(TypeError);
  expect(inspect(error)).not.toContain(PASSWORD);
});
