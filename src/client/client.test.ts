// Tests retries, watches and leases over a fake transport (testkit.ts) that can inject any failure.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { afterEach, describe, expect, test, vi } from "vitest";
import { utf8, utf8Text } from "#base";
import {
  ErrAuthFailed,
  ErrAuthNotEnabled,
  ErrCompacted,
  ErrInvalidAuthToken,
  ErrLeaseNotFound,
  ErrNotSupportedForLearner,
  mvccpb,
  rpcpb,
  StatusCode,
} from "#proto";
import { turns, until } from "#testing";
import type { Client } from "./client.js";
import type { ClientConfig } from "./config.js";
import { EtcdError, errorOf, WatchCanceledError } from "./errors.js";
import type { Transaction } from "./recipes/transaction.js";
import { FakeCluster, type FakeStream, type UnaryHandler } from "./testkit.js";
import { CallFailure } from "./transport.js";
import type { Watcher, WatchResponse } from "./watcher.js";

const clients: Client[] = [];
afterEach(() => {
  for (const client of clients.splice(0)) client.close();
  vi.useRealTimers();
});

/** From here on time passes for clients only when a test says so. */
function holdTime(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
}

function start(ports = [1], options: Partial<ClientConfig> = {}): { cluster: FakeCluster; client: Client } {
  const cluster = new FakeCluster();
  const client = cluster.client(ports, options);
  clients.push(client);
  return { cluster, client };
}

const unavailable = new CallFailure(StatusCode.Unavailable, "connection reset");

describe("retries", () => {
  test("rotates over the endpoints that are up", async () => {
    const { cluster, client } = start([1, 2, 3]);
    cluster.down.add(2);
    await client.kv.get("a");
    await until(() => cluster.lost.has(1) && cluster.lost.has(3));
    cluster.calls.length = 0;
    for (let i = 0; i < 4; i++) await client.kv.get("a");
    expect(new Set(cluster.calls)).toEqual(new Set(["1 Range", "3 Range"]));
  });

  test("backs off from an endpoint that closes every connection at once", async () => {
    holdTime();
    const { cluster, client } = start();
    let connections = 0;
    const connect = cluster.connect.bind(cluster);
    cluster.connect = (target, settings) => {
      connections++;
      setTimeout(settings.onLost, 1);
      return connect(target, settings);
    };
    await client.kv.get("a");
    await vi.advanceTimersByTimeAsync(200);
    expect(connections).toBeLessThan(5);
  });

  test("retries an interrupted read", async () => {
    const { cluster, client } = start([1, 2]);
    let failures = 2;
    cluster.handler = () => (failures-- > 0 ? unavailable : new Uint8Array(0));
    await client.kv.get("a");
    expect(cluster.calls).toHaveLength(3);
  });

  test("does not retry an interrupted write, which may have been applied", async () => {
    const { cluster, client } = start();
    cluster.handler = () => unavailable;
    const error = await client.kv.put("a", "b").catch((e: unknown) => e);
    expect((error as EtcdError).message).toBe("rpc error: code = Unavailable desc = connection reset");
    expect(cluster.calls).toHaveLength(1);
  });

  test("retries a write that certainly did not reach the server", async () => {
    const { cluster, client } = start();
    let failures = 1;
    cluster.handler = () =>
      failures-- > 0 ? new CallFailure(StatusCode.Unavailable, "goaway", true) : new Uint8Array(0);
    await client.kv.put("a", "b");
    expect(cluster.calls).toHaveLength(2);
  });

  test("moves on from an endpoint that is a learner", async () => {
    const { cluster, client } = start([1, 2]);
    const rejection = new CallFailure(ErrNotSupportedForLearner.code, ErrNotSupportedForLearner.message);
    cluster.handler = (port) => (port === 1 ? rejection : new Uint8Array(0));
    for (let i = 0; i < 4; i++) await client.kv.put("a", "b");
    expect(cluster.calls.filter((call) => call === "2 Put")).toHaveLength(4);
    await expect(client.kv.get("a", { endpoint: "127.0.0.1:1" })).rejects.toThrow(rejection.detail);

    const { stream } = await opened(client, cluster);
    stream.observer.onEnd(rejection);
    await until(() => cluster.streams.length === 2 && cluster.streams[1].creations.length === 1);
    expect(cluster.streams[1].port).not.toBe(stream.port);
  });

  test("gives up after the configured number of attempts, and at once on permanent errors", async () => {
    const { cluster, client } = start([1], { maxUnaryRetries: 3 });
    cluster.handler = () => unavailable;
    await expect(client.kv.get("a")).rejects.toThrow(EtcdError);
    expect(cluster.calls).toHaveLength(3);
    cluster.handler = () => new CallFailure(ErrCompacted.code, ErrCompacted.message);
    const error = await client.kv.get("a").catch((e: unknown) => e);
    expect((error as EtcdError).row).toBe(ErrCompacted);
    expect(cluster.calls).toHaveLength(4);
  });

  test("uses an endpoint again when it has recovered", async () => {
    const { cluster, client } = start();
    cluster.down.add(1);
    const waiting = client.kv.put("a", "b");
    setTimeout(() => cluster.down.delete(1), 30);
    await waiting;
    expect(cluster.calls).toEqual(["1 Put"]);
  });

  test("reports an exceeded deadline when the server notices it first", async () => {
    const { cluster, client } = start();
    for (const [code, text] of [
      [StatusCode.DeadlineExceeded, "context deadline exceeded"],
      [StatusCode.Canceled, "stream terminated by RST_STREAM with error code: CANCEL"],
    ] as const) {
      cluster.handler = () => new CallFailure(code, text);
      const error = await client.kv.put("a", "b", { timeoutMs: 5000 }).catch((e: unknown) => e);
      expect(error).toMatchObject({
        code: StatusCode.DeadlineExceeded,
        message: "context deadline exceeded: no answer from 127.0.0.1:1",
      });
    }
  });

  test("accepts one signal for many calls without a warning", async () => {
    const { client } = start();
    const warnings: Error[] = [];
    const onWarning = (warning: Error): void => void warnings.push(warning);
    process.on("warning", onWarning);
    const { signal } = new AbortController();
    await Promise.all(Array.from({ length: 50 }, (_, i) => client.kv.get(`${i}`, { signal })));
    await new Promise((resolve) => setImmediate(resolve));
    process.removeListener("warning", onWarning);
    expect(warnings).toEqual([]);
  });

  test("stops when the caller's signal is aborted", async () => {
    const { cluster, client } = start();
    cluster.down.add(1);
    const abort = new AbortController();
    const waiting = client.kv.put("a", "b", { signal: abort.signal });
    abort.abort();
    await expect(waiting).rejects.toThrow("context canceled");
  });

  test("says why the caller's signal was aborted", async () => {
    const { cluster, client } = start();
    const reason = new Error("the user has closed the page");
    cluster.down.add(1);
    const aborted = { signal: AbortSignal.abort(reason) };
    for (const call of [client.kv.get("a", aborted), client.kv.put("a", "b", aborted)]) {
      const error = (await call.catch((e: unknown) => e)) as EtcdError;
      expect(error).toMatchObject({ code: StatusCode.Canceled, cause: reason, text: "context canceled" });
      expect(error.message).toBe("context canceled: the user has closed the page");
    }
  });

  test("marks which failures are transient", () => {
    const retryable = (code: StatusCode, text: string): boolean =>
      errorOf(new CallFailure(code, text)).retryable;
    expect(retryable(StatusCode.Unavailable, "connection reset")).toBe(true);
    expect(retryable(StatusCode.Unavailable, "etcdserver: request timed out")).toBe(true);
    expect(retryable(StatusCode.ResourceExhausted, "etcdserver: too many requests")).toBe(true);
    expect(retryable(StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded")).toBe(false);
    for (const way of ["trying to send message", "grpc: received message after decompression"])
      expect(retryable(StatusCode.ResourceExhausted, `${way} larger than max (3 vs. 2)`)).toBe(false);
    expect(retryable(StatusCode.PermissionDenied, "etcdserver: permission denied")).toBe(false);
    expect(retryable(StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted")).toBe(
      false,
    );
  });

  test("accepts timeouts that are too large for Node's timers", async () => {
    holdTime();
    const { cluster, client } = start([1], { autoSyncMs: 3e9, dialTimeoutMs: 3e9, callTimeoutMs: 3e9 });
    cluster.down.add(1);
    const waiting = client.kv.get("a", { timeoutMs: 3e9 });
    await vi.advanceTimersByTimeAsync(50);
    cluster.down.delete(1);
    await vi.advanceTimersByTimeAsync(3000);
    await waiting;
    await client.kv.get("a", { timeoutMs: Number.POSITIVE_INFINITY });
    expect(cluster.calls).toEqual(["1 Range", "1 Range"]);
  });
});

test("a list of endpoints may have a trailing comma and an invalid entry", async () => {
  const { client } = start([], { endpoints: "127.0.0.1:1, 127.0.0.1:2,".split(",") });
  expect(client.endpoints).toHaveLength(2);
  client.setEndpoints(["nowhere", "127.0.0.1:1", ""]);
  await client.kv.get("a");
  await expect(client.kv.get("a", { endpoint: "nowhere", timeoutMs: 10 })).rejects.toThrow("missing port");
  expect(() => client.setEndpoints([""])).toThrow("no available endpoints");
  expect(() => client.setEndpoints(["nowhere", ""])).toThrow("address nowhere: missing port in address");
});

describe("an endpoint that only a call names", () => {
  test("is rejected each time when it has no port", async () => {
    const { client } = start();
    for (let i = 0; i < 2; i++)
      await expect(client.kv.get("a", { endpoint: "nowhere" })).rejects.toThrow("missing port in address");
  });

  test("is not dialled any more when no call needs it", async () => {
    holdTime();
    const { cluster, client } = start([1], { callTimeoutMs: 20 });
    const dialled: number[] = [];
    const connect = cluster.connect.bind(cluster);
    cluster.connect = (target, settings) => {
      dialled.push(target.kind === "tcp" ? target.port : 0);
      return connect(target, settings);
    };
    cluster.down.add(3);
    await client.kv.get("a", { endpoint: "127.0.0.1:2" });
    const refused = expect(client.kv.get("a", { endpoint: "127.0.0.1:3" })).rejects.toThrow("cannot reach");
    await vi.advanceTimersByTimeAsync(20);
    await refused;
    const tries = dialled.filter((port) => port === 3).length;
    cluster.lost.get(2)?.();
    await vi.advanceTimersByTimeAsync(300);
    expect(dialled.filter((port) => port === 2)).toHaveLength(1);
    // The one that was due.
    expect(dialled.filter((port) => port === 3).length).toBeLessThanOrEqual(tries + 1);
    await client.kv.get("a", { endpoint: "127.0.0.1:2" });
    client.setEndpoints(["127.0.0.1:2"]);
    await client.kv.get("a");
    expect(dialled.filter((port) => port === 2)).toHaveLength(2);
  });
});

test("the endpoints are kept until the members of a new cluster have published their client URLs", async () => {
  const { cluster, client } = start([1], { autoSyncMs: 5 });
  const members = [{ name: "infra1", ID: 1n }];
  const list = create(rpcpb.MemberListResponseSchema, { members });
  cluster.handler = () => toBinary(rpcpb.MemberListResponseSchema, list);
  await until(() => cluster.calls.length > 1);
  expect(client.endpoints).toEqual(["127.0.0.1:1"]);
});

test("a pause of the application itself is not mistaken for an unreachable cluster", async () => {
  const { cluster, client } = start([1], { callTimeoutMs: undefined, unreachableAfterMs: 400 });
  const connect = cluster.connect.bind(cluster);
  // The timeout of the first attempt is over when the program goes on, and the server's response is unread.
  cluster.connect = () => {
    cluster.connect = connect;
    const failure = new CallFailure(StatusCode.Unavailable, "no answer within the dial timeout", true);
    return new Promise((_, reject) => setTimeout(() => reject(failure), 100));
  };
  const read = client.kv.get("a");
  for (const end = performance.now() + 500; performance.now() < end;);
  await read;
});

describe("a cluster that cannot be reached", () => {
  test("fails a call after the default timeout, and names endpoints and causes", async () => {
    const { cluster, client } = start([1, 2], { callTimeoutMs: undefined, unreachableAfterMs: 30 });
    cluster.down.add(1).add(2);
    const error = await client.kv.get("a").catch((e: unknown) => e);
    expect(error).toMatchObject({
      code: StatusCode.Unavailable,
      message: "etcdclient: cannot reach 127.0.0.1:1: refused; 127.0.0.1:2: refused",
    });
  });

  test("gives the endpoint errors as the cause when the caller's own deadline expires", async () => {
    const { cluster, client } = start([1]);
    cluster.down.add(1);
    const error = (await client.kv.get("a", { timeoutMs: 30 }).catch((e: unknown) => e)) as EtcdError;
    expect(error.message).toBe("context deadline exceeded: cannot reach 127.0.0.1:1: refused");
    expect(error.text).toBe("context deadline exceeded");
    expect((error.cause as Error).message).toBe("etcdclient: cannot reach 127.0.0.1:1: refused");
  });

  test("gives the endpoint errors also when the timeout expires during a login", async () => {
    const { cluster, client } = start([1], { username: "u", password: "p" });
    cluster.down.add(1);
    const error = (await client.kv.get("a", { timeoutMs: 30 }).catch((e: unknown) => e)) as EtcdError;
    expect(error.message).toBe("context deadline exceeded: cannot reach 127.0.0.1:1: refused");
    expect(error.text).toBe("context deadline exceeded");
    expect((error.cause as Error).message).toBe("etcdclient: cannot reach 127.0.0.1:1: refused");
  });

  test("fails a new watch, and keeps one that was created before", async () => {
    const { cluster, client } = start([1], { unreachableAfterMs: 30 });
    const { watcher, stream } = await opened(client, cluster);
    stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
    cluster.down.add(1);
    cluster.lost.get(1)?.();
    stream.observer.onEnd(unavailable);
    const second = client.watch.create("z");
    await expect(next(second[Symbol.asyncIterator]())).rejects.toThrow("cannot reach 127.0.0.1:1: refused");
    cluster.down.delete(1);
    await until(() => cluster.streams.length === 2 && cluster.streams[1].creations.length === 1);
    expect(watcher.isClosed).toBe(false);
    expect(cluster.streams[1].creations[0].startRevision).toBe(2n);
  });
});

describe("tokens", () => {
  const token = (text: string): Uint8Array =>
    toBinary(rpcpb.AuthenticateResponseSchema, create(rpcpb.AuthenticateResponseSchema, { token: text }));

  /** A cluster whose logins return t1, t2 ... and which accepts only the token `accepted`. */
  function guarded(accepted: () => string): { cluster: FakeCluster; client: Client; logins: () => number } {
    const { cluster, client } = start([1], { username: "u", password: "p" });
    let logins = 0;
    cluster.handler = (_port, path, { metadata }) => {
      if (path.endsWith("Authenticate")) return token(`t${++logins}`);
      if (metadata["token"] === accepted()) return new Uint8Array(0);
      return new CallFailure(ErrInvalidAuthToken.code, ErrInvalidAuthToken.message);
    };
    return { cluster, client, logins: () => logins };
  }

  test("logs in again when etcd 3.5 rejects the token of a maintenance call", async () => {
    const { cluster, client, logins } = guarded(() => "t2");
    const { handler } = cluster;
    cluster.handler = (port, path, call, ...rest) =>
      call.metadata["token"] === "t1"
        ? new CallFailure(StatusCode.Unknown, "auth: invalid auth token")
        : handler(port, path, call, ...rest);
    await client.maintenance.defragment();
    expect(logins()).toBe(2);
  });

  test("logs in once for all calls, and again when the token is rejected, writes included", async () => {
    let accepted = "t1";
    const { client, logins } = guarded(() => accepted);
    await Promise.all([client.kv.get("a"), client.kv.get("b"), client.kv.put("c", "d")]);
    expect(logins()).toBe(1);
    accepted = "t2";
    await Promise.all([client.kv.put("a", "b"), client.kv.put("c", "d")]);
    expect(logins()).toBe(2);
  });

  test("gives up when every new token is rejected", async () => {
    const { client, logins } = guarded(() => "none");
    const error = await client.kv.put("a", "b").catch((e: unknown) => e);
    expect((error as EtcdError).row).toBe(ErrInvalidAuthToken);
    expect(logins()).toBeLessThan(10);
  });

  test("asks for new credentials when its own are rejected, and uses a password that it has changed itself", async () => {
    let password = "old";
    const answer: UnaryHandler = (_port, path, { metadata }, request) => {
      if (!path.endsWith("Authenticate")) {
        const isAccepted = metadata["token"] === password;
        if (path.endsWith("ChangePassword")) password = "new";
        if (isAccepted) return new Uint8Array(0);
        return new CallFailure(ErrInvalidAuthToken.code, ErrInvalidAuthToken.message);
      }
      const given = fromBinary(rpcpb.AuthenticateRequestSchema, request).password;
      return given === password
        ? token(password)
        : new CallFailure(ErrAuthFailed.code, ErrAuthFailed.message);
    };
    const { cluster, client } = start([1], { username: "u", password: "old" });
    const credentials = async (): Promise<{ username: string; password: string }> => ({
      username: "u",
      password,
    });
    const other = cluster.client([1], { credentials });
    clients.push(other);
    cluster.handler = answer;
    for (const one of [client, other]) await one.kv.get("a");
    await client.auth.changePassword("u", "new");
    for (const one of [client, other]) await one.kv.get("a");
    const fixed = cluster.client([1], { credentials: () => ({ token: "new" }) });
    clients.push(fixed);
    await fixed.kv.get("a");
  });

  test("sends no token while authentication is disabled", async () => {
    const { cluster, client } = start([1], { username: "u", password: "p" });
    const seen: unknown[] = [];
    cluster.handler = (_port, path, { metadata }) => {
      if (path.endsWith("Authenticate"))
        return new CallFailure(ErrAuthNotEnabled.code, ErrAuthNotEnabled.message);
      seen.push(metadata["token"]);
      return new Uint8Array(0);
    };
    await client.kv.put("a", "b");
    expect(seen).toEqual([undefined]);
  });

  test("creates a watch again on a stream with a new token", async () => {
    const { client, cluster } = guarded(() => "t2");
    const { stream } = await opened(client, cluster);
    expect(stream.metadata["token"]).toBe("t1");
    stream.respond({
      created: true,
      canceled: true,
      watchId: -1n,
      cancelReason: "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
    });
    await until(() => cluster.streams.length === 2 && cluster.streams[1].creations.length === 1);
    expect(cluster.streams[1].metadata["token"]).toBe("t2");
  });

  test("keeps a watch when the login for its next stream comes too late", async () => {
    const { client, cluster } = guarded(() => "t1");
    const { watcher, stream } = await opened(client, cluster);
    stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
    let logins = 0;
    cluster.handler = () =>
      ++logins === 1
        ? new CallFailure(StatusCode.DeadlineExceeded, "context deadline exceeded")
        : token("t2");
    stream.observer.onEnd(new CallFailure(ErrInvalidAuthToken.code, ErrInvalidAuthToken.message));
    await until(() => watcher.isClosed || cluster.streams.length === 2);
    expect(watcher.isClosed).toBe(false);
  });
});

describe("closing the client", () => {
  test("ends loops over watches and leases without an error", async () => {
    const { cluster, client } = start();
    const { watcher } = await opened(client, cluster);
    const kept = client.lease.keepAlive(7n);
    const loops = Promise.all([next(watcher[Symbol.asyncIterator]()), kept[Symbol.asyncIterator]().next()]);
    client.close();
    expect(await loops).toEqual([["end"], { done: true, value: undefined }]);
    expect(await kept.ended).toBe(undefined);
  });

  test("cancels running calls, writes included", async () => {
    const { cluster, client } = start();
    cluster.handler = () => {
      client.close();
      return unavailable;
    };
    await expect(client.kv.put("a", "b")).rejects.toThrow("context canceled");
  });

  test("cancels a running snapshot, as an aborted signal does", async () => {
    const { cluster, client } = start();
    const abort = new AbortController();
    const aborted = client.maintenance.snapshot({ signal: abort.signal }).next();
    const closed = client.maintenance.snapshot().next();
    await until(() => cluster.streams.length === 2);
    abort.abort(new Error("enough"));
    cluster.streams[0].observer.onEnd(new CallFailure(StatusCode.Canceled, "context canceled"));
    await expect(aborted).rejects.toThrow("context canceled: enough");
    client.close();
    cluster.streams[1].observer.onEnd(unavailable);
    await expect(closed).rejects.toMatchObject({ text: "context canceled", retryable: false });
  });

  test("closes watches and leases when their signals are aborted", async () => {
    const { cluster, client } = start();
    const abort = new AbortController();
    const { watcher } = await opened(client, cluster, { signal: abort.signal });
    const kept = client.lease.keepAlive(7n, { signal: abort.signal });
    const loop = next(watcher[Symbol.asyncIterator]());
    abort.abort();
    expect(await loop).toEqual(["end"]);
    expect(await kept.ended).toBe(undefined);
    expect(client.watch.create("k", { signal: abort.signal }).isClosed).toBe(true);
  });
});

describe("a lost lease", () => {
  const answer = (ttl: bigint): Uint8Array =>
    toBinary(
      rpcpb.LeaseKeepAliveResponseSchema,
      create(rpcpb.LeaseKeepAliveResponseSchema, { ID: 7n, TTL: ttl }),
    );

  test("says that it expired or was revoked", async () => {
    const { cluster, client } = start();
    const kept = client.lease.keepAlive(7n);
    await until(() => cluster.streams.length === 1);
    cluster.streams[0].observer.onMessage(answer(0n));
    expect((await kept.ended)?.row).toBe(ErrLeaseNotFound);
  });

  test("says why it could not be renewed", async () => {
    const { cluster, client } = start([1], { unreachableAfterMs: 30 });
    const kept = client.lease.keepAlive(7n);
    await until(() => cluster.streams.length === 1);
    cluster.streams[0].observer.onMessage(answer(3n));
    cluster.down.add(1);
    cluster.lost.get(1)?.();
    cluster.streams[0].observer.onEnd(unavailable);
    expect((await kept.ended)?.message).toBe(
      "etcdclient: lease 7 was not renewed within its TTL: cannot reach 127.0.0.1:1: refused",
    );
  });
});

function event(key: string, revision: bigint): mvccpb.Event {
  return create(mvccpb.EventSchema, { kv: { key: utf8(key), modRevision: revision } });
}

async function next(responses: AsyncIterator<WatchResponse>): Promise<string[]> {
  const { value, done } = await responses.next();
  return done === true
    ? ["end"]
    : (value as WatchResponse).events.map(({ kv }) => `${utf8Text(kv.key)}@${kv.modRevision}`);
}

async function opened(
  client: Client,
  cluster: FakeCluster,
  options = {},
): Promise<{ watcher: Watcher; stream: FakeStream }> {
  const before = cluster.streams.length;
  const watcher = client.watch.create("k", { prefix: true, ...options });
  await until(() => cluster.streams.length > before && cluster.streams[before].creations.length > 0);
  return { watcher, stream: cluster.streams[before] };
}

describe("watch", () => {
  test("resumes from the last revision, with the same request", async () => {
    const { cluster, client } = start();
    const { watcher, stream } = await opened(client, cluster, { filters: ["delete"], prevKv: true });
    const responses = watcher[Symbol.asyncIterator]();
    stream.respond({ created: true, watchId: 0n, header: { revision: 10n } });
    stream.respond({ watchId: 0n, header: { revision: 12n }, events: [event("k1", 11n), event("k2", 12n)] });
    expect(await next(responses)).toEqual(["k1@11", "k2@12"]);
    stream.observer.onEnd(unavailable);
    await until(() => cluster.streams.length === 2 && cluster.streams[1].creations.length === 1);
    const again = cluster.streams[1].creations[0];
    expect(again).toMatchObject({
      startRevision: 13n,
      prevKv: true,
      filters: [rpcpb.WatchCreateRequest_FilterType.NODELETE],
    });
    cluster.streams[1].respond({ created: true, watchId: 7n, header: { revision: 15n } });
    cluster.streams[1].respond({ watchId: 7n, header: { revision: 15n }, events: [event("k3", 15n)] });
    expect(await next(responses)).toEqual(["k3@15"]);
  });

  test("starts on another stream when the endpoints change while its first one is being opened", async () => {
    const { cluster, client } = start();
    const connect = cluster.connect.bind(cluster);
    cluster.connect = async (...args) => {
      const connection = await connect(...args);
      const open = connection.stream.bind(connection);
      connection.stream = (path, settings, observer) => {
        connection.stream = open;
        observer.onEnd(unavailable);
        return open(path, settings, observer);
      };
      return connection;
    };
    client.watch.create("k");
    await until(() => cluster.streams[1]?.creations.length === 1);
  });

  test("resumes from its creation revision if it has had no events", async () => {
    const { cluster, client } = start();
    const { stream } = await opened(client, cluster);
    stream.respond({ created: true, watchId: 0n, header: { revision: 10n } });
    stream.observer.onEnd(unavailable);
    await until(() => cluster.streams.length === 2 && cluster.streams[1].creations.length === 1);
    expect(cluster.streams[1].creations[0].startRevision).toBe(11n);
  });

  test("reassembles fragments, and discards a partial response when the stream breaks", async () => {
    const { cluster, client } = start();
    const { watcher, stream } = await opened(client, cluster, { fragment: true });
    const responses = watcher[Symbol.asyncIterator]();
    stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
    stream.respond({ watchId: 0n, fragment: true, events: [event("a", 2n)] });
    stream.respond({ watchId: 0n, header: { revision: 2n }, events: [event("b", 2n)] });
    expect(await next(responses)).toEqual(["a@2", "b@2"]);
    stream.respond({ watchId: 0n, fragment: true, events: [event("c", 3n)] });
    stream.observer.onEnd(unavailable);
    await until(() => cluster.streams.length === 2 && cluster.streams[1].creations.length === 1);
    const second = cluster.streams[1];
    expect(second.creations[0].startRevision).toBe(3n);
    second.respond({ created: true, watchId: 0n, header: { revision: 3n } });
    second.respond({ watchId: 0n, header: { revision: 3n }, events: [event("c", 3n), event("d", 3n)] });
    expect(await next(responses)).toEqual(["c@3", "d@3"]);
  });

  test("fails when its history has been compacted", async () => {
    const { cluster, client } = start();
    const { watcher, stream } = await opened(client, cluster);
    stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
    stream.observer.onEnd(unavailable);
    await until(() => cluster.streams.length === 2 && cluster.streams[1].creations.length === 1);
    cluster.streams[1].respond({ created: true, watchId: 0n, header: { revision: 90n } });
    cluster.streams[1].respond({
      watchId: 0n,
      canceled: true,
      compactRevision: 50n,
      header: { revision: 90n },
    });
    const error = await next(watcher[Symbol.asyncIterator]()).catch((e: unknown) => e);
    expect(error).toBeInstanceOf(WatchCanceledError);
    expect(error).toMatchObject({ row: ErrCompacted, compactRevision: 50 });
  });

  test("matches responses to requests in order, including rejections", async () => {
    const { cluster, client } = start();
    const { watcher: first, stream } = await opened(client, cluster);
    const second = client.watch.create("z");
    await until(() => stream.creations.length === 2);
    stream.respond({
      created: true,
      canceled: true,
      watchId: -1n,
      cancelReason: "mvcc: watcher range is empty",
    });
    stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
    stream.respond({ watchId: 0n, header: { revision: 2n }, events: [event("z", 2n)] });
    await expect(next(first[Symbol.asyncIterator]())).rejects.toThrow("mvcc: watcher range is empty");
    expect(await next(second[Symbol.asyncIterator]())).toEqual(["z@2"]);
  });

  test("fails without a retry on a permanent error status", async () => {
    const { cluster, client } = start();
    const { watcher, stream } = await opened(client, cluster);
    stream.observer.onEnd(new CallFailure(StatusCode.PermissionDenied, "no"));
    await expect(next(watcher[Symbol.asyncIterator]())).rejects.toThrow(
      "rpc error: code = PermissionDenied desc = no",
    );
    expect(cluster.streams).toHaveLength(1);
  });

  test("cancels a closed watch on the server, and closes the stream with the last watch", async () => {
    const { cluster, client } = start();
    const { watcher, stream } = await opened(client, cluster);
    stream.respond({ created: true, watchId: 4n, header: { revision: 1n } });
    const other = client.watch.create("other");
    await until(() => stream.creations.length === 2);
    stream.respond({ created: true, watchId: 5n, header: { revision: 1n } });
    watcher.close();
    expect(stream.sent.at(-1)?.requestUnion).toMatchObject({ case: "cancelRequest", value: { watchId: 4n } });
    other.close();
    expect(stream.canceled).toBe(true);
  });

  test("applies backpressure to the server while a reader does not read", async () => {
    const { cluster, client } = start();
    const { watcher, stream } = await opened(client, cluster);
    stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
    let revision = 2n;
    while (!stream.paused && revision < 5000n) {
      stream.respond({ watchId: 0n, header: { revision }, events: [event("k", revision++)] });
    }
    expect(stream.paused).toBe(true);
    let read = 2n;
    for await (const response of watcher) {
      expect(response.events[0].kv.modRevision).toBe(Number(read++));
      if (read === revision) break;
    }
    expect(read).toBe(revision);
  });

  test("delivers no part of a response twice to a reader that was behind", async () => {
    const { cluster, client } = start();
    const { watcher, stream } = await opened(client, cluster, { fragment: true });
    stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
    let revision = 2n;
    while (!stream.paused)
      stream.respond({ watchId: 0n, header: { revision }, events: [event("k", revision++)] });
    // This was on its way when the stream was paused; the rest of the response comes after the watch has
    // ended.
    stream.respond({ watchId: 0n, fragment: true, events: [event("a", revision)] });
    client.watch.create("other");
    const responses = watcher[Symbol.asyncIterator]();
    for (let read = 2n; read < revision; read++) await next(responses);
    for (const watchId of [1n, 2n]) stream.respond({ created: true, watchId, header: { revision } });
    stream.respond({ watchId: 2n, fragment: true, events: [event("a", revision)] });
    stream.respond({ watchId: 2n, header: { revision }, events: [event("b", revision)] });
    expect(await next(responses)).toEqual([`a@${revision}`, `b@${revision}`]);
  });

  test("does not let a reader that is behind hold up the other watches", async () => {
    const { cluster, client } = start();
    const { watcher, stream } = await opened(client, cluster);
    stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
    let revision = 2n;
    const flood = (watchId: bigint): void => {
      const sent = stream.sent.length;
      while (!stream.paused && stream.sent.length === sent && revision < 5000n)
        stream.respond({ watchId, header: { revision }, events: [event("k", revision++)] });
    };
    flood(0n);
    expect(stream.paused).toBe(true);
    // Its reader waits for another watch now, which must get its events.
    const other = client.watch.create("other");
    expect(stream.paused).toBe(false);
    const last = (count: number) => stream.sent.slice(-count).map(({ requestUnion }) => requestUnion);
    expect(last(2)).toMatchObject([{ value: { watchId: 0n } }, { case: "createRequest" }]);
    stream.respond({ created: true, watchId: 1n, header: { revision } });
    stream.respond({ watchId: 1n, header: { revision }, events: [event("other", revision)] });
    expect(await next(other[Symbol.asyncIterator]())).toEqual([`other@${revision}`]);

    // Once it reads, its watch goes on from where it was, as often as it falls behind.
    const responses = watcher[Symbol.asyncIterator]();
    for (let read = 2n, id = 2n; id < 4n; id++) {
      const end = revision;
      while (read < end) expect(await next(responses)).toEqual([`k@${read++}`]);
      expect(last(1)).toMatchObject([{ case: "createRequest", value: { startRevision: end } }]);
      stream.respond({ created: true, watchId: id, header: { revision } });
      flood(id);
      expect(stream.paused).toBe(false);
      expect(last(1)).toMatchObject([{ case: "cancelRequest", value: { watchId: id } }]);
    }
  });
});

test("a transaction is retried when its reads were compacted, but not for reads that its function makes directly", async () => {
  const { cluster, client } = start();
  const compacted = new CallFailure(ErrCompacted.code, ErrCompacted.message);
  let isOld = true;
  cluster.handler = (_port, _path, _settings, request) => {
    const { revision } = fromBinary(rpcpb.RangeRequestSchema, request);
    if (revision === 1n || (revision > 0n && isOld)) return compacted;
    return toBinary(
      rpcpb.RangeResponseSchema,
      create(rpcpb.RangeResponseSchema, { header: { revision: 7n } }),
    );
  };
  const reads = vi.fn(async (transaction: Transaction<string>) => {
    if (reads.mock.calls.length === 2) isOld = false;
    await transaction.get("a");
    await Promise.all([transaction.get("b"), transaction.get("c")]);
  });
  await client.stm(reads);
  expect(reads).toHaveBeenCalledTimes(2);
  const own = vi.fn(() => client.kv.get("a", { revision: 1 }));
  await expect(client.stm(own)).rejects.toMatchObject({ row: ErrCompacted });
  expect(own).toHaveBeenCalledTimes(1);
});

test("a watch that starts while its client is closing ends without crashing the application", async () => {
  const cluster = new FakeCluster();
  const client = cluster.client();
  await client.kv.get("k");
  const first = client.watch.create("k")[Symbol.asyncIterator]().next();
  client.close();
  expect((await first).done).toBe(true);
  await turns();
});
