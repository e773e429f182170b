// Tests the limits on what a client holds, through real connections.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { fromBinary } from "@bufbuild/protobuf";
import { expect, onTestFinished, test, vi } from "vitest";
import { utf8 } from "#base";
import { HELD_BYTES, LEVELS, LIGHT_COUNTS, STREAMS_GUARANTEED } from "#fairness";
import { messageBytes, rpcpb } from "#proto";
import { type CallOptions, type ClientConnection, dial } from "#rpc";
import type { Server } from "#server";
import { Etcd } from "./etcd.js";

const MIB = 1024 * 1024;
const SOON = { timeout: 30_000 };
const key = utf8("key");
const CREATE = messageBytes(rpcpb.WatchRequestSchema, {
  requestUnion: { case: "createRequest", value: { key } },
});

/** Starts a member that believes `memory.fill` of its heap to be in use. */
async function start(...clientLimits: string[]) {
  const memory = { fill: 0 };
  const memoryLimit = {
    bytes: 256 * MIB,
    used: () => 0,
    anonymous: () => 20 * MIB,
    heapFill: () => memory.fill,
    collect: () => {},
  };
  const settings = {
    listenClientUrls: ["http://127.0.0.1:0"],
    listenPeerUrls: [],
    bcryptCost: 4,
    clientLimits,
  };
  const etcd = await Etcd.start(settings, { memory: true, memoryLimit });
  onTestFinished(() => etcd.stop());
  const open = async (port = etcd.clientPort()): Promise<ClientConnection> => {
    const connection = await dial({ address: { host: "127.0.0.1", port } });
    onTestFinished(() => connection.destroy("the test is over"));
    return connection;
  };
  const { server } = etcd as unknown as { server: Server };
  return {
    etcd,
    server,
    memory,
    open,
    ledger: server.services.resources.ledger,
    warn: vi.spyOn(etcd.logger, "warn"),
  };
}

/** Enables authentication, and returns the call options of the users root, a and b. */
async function logIn(connection: ClientConnection): Promise<CallOptions[]> {
  const call = (method: string, request: Uint8Array) =>
    connection.unary(`/etcdserverpb.Auth/${method}`, request);
  const users = ["root", "a", "b"].map((name) => ({ name, password: name }));
  for (const user of users) {
    await call("UserAdd", messageBytes(rpcpb.AuthUserAddRequestSchema, user));
    await call(
      "UserGrantRole",
      messageBytes(rpcpb.AuthUserGrantRoleRequestSchema, { user: user.name, role: "root" }),
    );
  }
  await call("AuthEnable", new Uint8Array());
  const logins = users.map((user) =>
    call("Authenticate", messageBytes(rpcpb.AuthenticateRequestSchema, user)),
  );
  return (await Promise.all(logins)).map((response) => ({
    metadata: [["token", fromBinary(rpcpb.AuthenticateResponseSchema, response).token]],
  }));
}

function get(connection: ClientConnection, user?: CallOptions): Promise<Uint8Array> {
  return connection.unary("/etcdserverpb.KV/Range", messageBytes(rpcpb.RangeRequestSchema, { key }), user);
}

/** Creates watchers on a new stream, and returns the reasons of those that are rejected. */
async function watch(connection: ClientConnection, count: number, user?: CallOptions): Promise<string[]> {
  const reasons: string[] = [];
  const onMessage = (message: Uint8Array): void => {
    const { created, cancelReason } = fromBinary(rpcpb.WatchResponseSchema, message);
    if (created) reasons.push(cancelReason);
  };
  // The rejection of a stream's only watcher ends the stream.
  const onEnd = ({ message }: { message: string }): void => void reasons.push(message);
  const call = await connection.stream("/etcdserverpb.Watch/Watch", { onMessage, onEnd }, user);
  for (let i = 0; i < count; i++) call.send(CREATE);
  await expect.poll(() => reasons.length, SOON).toBe(count);
  return reasons.filter((reason) => reason !== "");
}

test("concurrent grants stop at the cap, and failed or revoked leases do not count", async () => {
  const { etcd } = await start("address=local;leases=3");
  const { lease } = etcd.client();
  const { id } = await lease.grant(600);
  await expect(lease.grant(600, { id })).rejects.toThrow("already exists");
  const grants = await Promise.allSettled(Array.from({ length: 20 }, () => lease.grant(600)));
  expect(grants.filter(({ status }) => status === "fulfilled")).toHaveLength(2);
  await expect(lease.grant(600)).rejects.toThrow("--client-limits allows leases=3");
  await lease.revoke(id);
  await lease.grant(600);
});

test("the watchers of a user's connections add up, and the users of one connection count apart", async () => {
  const { open, warn } = await start("user=*;watchers=5");
  const [first, second] = [await open(), await open()];
  const [, a, b] = await logIn(first);
  expect(await watch(first, 3, a)).toEqual([]);
  expect(await watch(second, 3, a)).toEqual([expect.stringMatching(/ResourceExhausted.*user=a.*watchers=5/)]);
  expect(await watch(second, 5, b)).toEqual([]);
  expect(warn).toHaveBeenCalledWith(
    expect.any(String),
    expect.objectContaining({ client: "user=a", watchers: 5 }),
  );
  await get(first, a);
});

test("a client at its cap gets all its watchers back beside its half-open connection", async () => {
  const { etcd, open, ledger } = await start("address=*;watchers=50");
  const upstream = connect(etcd.clientPort(), "127.0.0.1");
  const relay = createServer((socket: Socket) => socket.pipe(upstream).pipe(socket)).listen(0, "127.0.0.1");
  onTestFinished(() => void relay.close(() => upstream.destroy()));
  await once(relay, "listening");
  await watch(await open((relay.address() as AddressInfo).port), 50);
  upstream.unpipe();
  expect(await watch(await open(), 50)).toEqual([]);
  expect(ledger.heldBy("address=127.0.0.1")).toMatchObject({ connections: 1, watchers: 50 });
}, 60_000);

test("a connection beyond the cap gets an error until another closes, and a proxy's counts for no user", async () => {
  const { open, ledger } = await start("user=*;connections=1");
  const [proxy, first, second] = [await open(), await open(), await open()];
  const [, a, b] = await logIn(proxy);
  await get(first, a);
  await expect(get(second, a)).rejects.toThrow("allows connections=1");
  for (const user of [b, a]) await get(proxy, user);
  await get(await open(), b);
  first.close();
  await expect.poll(() => ledger.connections, SOON).toBe(3);
  await get(second, a);
});

test("the connections of the JSON gateway count too", async () => {
  const { etcd, open } = await start("address=*;connections=1");
  await watch(await open(), 1);
  const url = `http://127.0.0.1:${etcd.clientPort()}/v3/kv/range`;
  const response = await fetch(url, { method: "POST", body: '{"key":"aw=="}' });
  expect([response.status, await response.text()]).toEqual([429, expect.stringContaining("connections=1")]);
});

test("a login beyond the cap fails, but not that of another user or of a counted connection", async () => {
  const { open } = await start("user=*;connections=1");
  await logIn(await open());
  const authenticate = (connection: ClientConnection, name: string, password = name): Promise<Uint8Array> =>
    connection.unary(
      "/etcdserverpb.Auth/Authenticate",
      messageBytes(rpcpb.AuthenticateRequestSchema, { name, password }),
    );
  const first = await open();
  await authenticate(first, "a");
  await expect(authenticate(await open(), "a")).rejects.toThrow(/user=a.*allows connections=1/);
  await expect(authenticate(await open(), "a", "wrong")).rejects.toThrow("authentication failed");
  await authenticate(await open(), "b");
  await authenticate(first, "a");
});

test("a connection that only checks health counts, and one beyond the cap can still log in again", async () => {
  const { open } = await start("user=*;connections=1");
  const [, a] = await logIn(await open());
  const [checker, late] = [await open(), await open()];
  for (const one of [checker, late]) await one.unary("/etcdserverpb.Cluster/MemberList", new Uint8Array(), a);
  await expect(get(late, a)).rejects.toThrow("allows connections=1");
  const login = messageBytes(rpcpb.AuthenticateRequestSchema, { name: "a", password: "a" });
  await late.unary("/etcdserverpb.Auth/Authenticate", login, a);
});

test("a large client that is steady is neither stopped nor disconnected, even at the last level", async () => {
  const { server, memory, open, ledger } = await start();
  const connection = await open();
  await watch(connection, 6000);
  memory.fill = 0.92;
  await expect.poll(() => server.memory.pressure.level, SOON).toBe("critical");
  expect(await watch(connection, 50)).toEqual([]);
  expect(ledger.heldBy("address=127.0.0.1").watchers).toBe(6050);
});

test("a leak of watchers behind a proxy stops only the stream that leaks", async () => {
  const { server, memory, open } = await start();
  const proxy = await open();
  memory.fill = 0.8;
  await expect.poll(() => server.memory.pressure.level, SOON).toBe("full");
  expect(await watch(proxy, 4000)).toContainEqual(expect.stringContaining("short of memory"));
  expect(await watch(proxy, 100)).toEqual([]);
  await get(proxy);
  memory.fill = 0.7;
  await expect.poll(() => server.memory.pressure.level, SOON).toBe("tight");
  expect(await watch(proxy, 4000)).toEqual([]);
});

const RENEW = messageBytes(rpcpb.LeaseKeepAliveRequestSchema, { ID: 1n });

test.each([
  { method: "Watch/Watch", request: CREATE, level: "full", fill: 0.8, light: LIGHT_COUNTS.streams },
  { method: "Watch/Watch", request: CREATE, level: "critical", fill: 0.9, light: STREAMS_GUARANTEED.watch },
  // The other caller stands for a gRPC proxy, which opens a stream for each renewal in flight.
  {
    method: "Lease/LeaseKeepAlive",
    request: RENEW,
    level: "full",
    fill: 0.8,
    light: STREAMS_GUARANTEED.keepAlive,
  },
] as const)(
  "at the level $level, a leak of $method streams behind a proxy stops only the caller that leaks",
  async ({ method, request, level, fill, light }) => {
    const { server, memory, open, ledger, warn } = await start();
    const proxy = await open();
    const served = async (
      address: string,
      count: number,
      path: string = method,
      message = request,
    ): Promise<number> => {
      const one = (): Promise<boolean> =>
        new Promise((resolve, reject) => {
          const observer = { onMessage: () => resolve(true), onEnd: () => resolve(false) };
          const options: CallOptions = { metadata: [["x-forwarded-for", address]] };
          Promise.resolve(proxy.stream(`/etcdserverpb.${path}`, observer, options))
            .then((call) => call.send(message))
            .catch(reject);
        });
      let total = 0;
      for (let i = 0; i < count; i++) total += Number(await one());
      return total;
    };
    const growth = Math.ceil(LEVELS[level].growthBytes / HELD_BYTES.streams);
    expect(await served("10.0.0.1", light + 1)).toBe(light + 1);
    memory.fill = fill;
    await expect.poll(() => server.memory.pressure.level, SOON).toBe(level);
    expect(await served("10.0.0.1", growth + 1)).toBe(growth);
    expect(await served("10.0.0.2", light + 1)).toBe(light);
    // Its watch streams do not keep a caller from renewing its leases.
    if (request === CREATE) expect(await served("10.0.0.1", 1, "Lease/LeaseKeepAlive", RENEW)).toBe(1);
    expect(warn.mock.calls.filter(([text]) => text.includes("holds too much"))).toHaveLength(1);
    proxy.destroy("the client has restarted");
    await expect.poll(() => ledger.heldBy("address=127.0.0.1").streams, SOON).toBe(0);
  },
);

test("a leak of leases behind a proxy stops only the caller that leaks", async () => {
  const { server, memory, open } = await start();
  const proxy = await open();
  const request = messageBytes(rpcpb.LeaseGrantRequestSchema, { TTL: 600n });
  const grant = (address: string): Promise<Uint8Array> =>
    proxy.unary("/etcdserverpb.Lease/LeaseGrant", request, { metadata: [["x-forwarded-for", address]] });
  memory.fill = 0.8;
  await expect.poll(() => server.memory.pressure.level, SOON).toBe("full");
  for (let i = 0; i < 8; i++) await Promise.all(Array.from({ length: 512 }, () => grant("10.0.0.1")));
  await expect(grant("10.0.0.1")).rejects.toThrow("short of memory");
  for (let i = 0; i < 16; i++) await grant("10.0.0.2");
  await expect(grant("10.0.0.2")).rejects.toThrow("short of memory");
});
