// Tests a member's JSON gateway over HTTP/1.1, including streams and WebSockets.
// test/compatibility/differential/json.slow.test.ts compares every route with the Go etcd.

import { type IncomingMessage, type RequestOptions, request } from "node:http";
import { connect } from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { WebSocket } from "ws";
import { ioThreadsSwitch } from "../../test/support/io-threads.js";
import { type StartOptions, WITH_IO_THREADS } from "./embed-options.js";
import { Etcd } from "./etcd.js";

let etcd: Etcd;
let port: number;

beforeEach(async () => {
  etcd = await startWith({});
  port = etcd.clientPort();
});

afterEach(() => etcd.stop());

function startWith(settings: Parameters<typeof Etcd.start>[0]): Promise<Etcd> {
  const options: StartOptions = { memory: true, [WITH_IO_THREADS]: ioThreadsSwitch() === true };
  return Etcd.start(
    { logLevel: "error", listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], ...settings },
    options,
  );
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");

function send(path: string, body: string, options: RequestOptions = {}): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, path, method: "POST", ...options }, resolve);
    sent.on("error", reject);
    sent.end(body);
  });
}

async function post(
  path: string,
  message: unknown,
): Promise<{ status: number; body: Record<string, unknown> }> {
  const response = await send(path, JSON.stringify(message));
  let text = "";
  for await (const chunk of response) text += chunk;
  return { status: response.statusCode ?? 0, body: JSON.parse(text) };
}

test.each([
  ["//health?exclude=NOSPACE", "/health?exclude=NOSPACE"],
  ["/v3//kv/range", "/v3/kv/range"],
  ["///other.example/version", "/other.example/version"],
])("%s is redirected to a path on the same member, as by etcd", async (path, location) => {
  expect(await send(path, "{}")).toMatchObject({ statusCode: 307, headers: { location } });
});

test("a path may percent-encode its letters, but not its slashes", async () => {
  const statusOf = async (path: string) =>
    (await send(path, JSON.stringify({ key: base64("k") }))).statusCode;
  expect(await statusOf("/v3/kv/r%61nge")).toBe(200);
  expect(await statusOf("/%763/kv%2Frange")).toBe(404);
  expect(await statusOf("/v3/kv/%zz")).toBe(400);
  const found = { "/%76ersion": 200, "/%2e%2e/version": 404, "/x/version": 404, "/health?exclude=%2e": 200 };
  for (const [path, status] of Object.entries(found))
    expect((await send(path, "", { method: "GET" })).statusCode, path).toBe(status);
});

test.each([
  ["YWJj", undefined],
  ["YWI", undefined],
  ["YWI=", undefined],
  [["YWI=", "YWJj"], undefined],
  ["!!!", 0],
  ["YW_j", 2],
  ["YWJjY", 4],
])("binary metadata %j is accepted only if it is valid base64", async (value, wrongAt) => {
  const headers = { "Grpc-Metadata-X-Bin": value };
  const response = await send("/v3/kv/range", JSON.stringify({ key: base64("k") }), { headers });
  let text = "";
  for await (const chunk of response) text += chunk;
  const reason = `invalid binary header Grpc-Metadata-X-Bin: illegal base64 data at input byte ${wrongAt}`;
  expect(JSON.parse(text).message).toBe(wrongAt === undefined ? undefined : reason);
  expect(response.statusCode).toBe(wrongAt === undefined ? 200 : 400);
});

test("responds to a call with its response message or its error", async () => {
  const put = await post("/v3/kv/put", { key: base64("k"), value: base64("v") });
  expect(put).toMatchObject({ status: 200, body: { header: { revision: "2" } } });
  const range = await post("/v3/kv/range", { key: base64("k") });
  expect(range.body).toMatchObject({
    count: "1",
    kvs: [{ key: base64("k"), value: base64("v"), version: "1" }],
  });
  expect(await post("/v3/kv/range", {})).toEqual({
    status: 400,
    body: { code: 3, message: "etcdserver: key is not provided" },
  });
});

test("a response has a Content-Length, so that HTTP/1.0 clients keep their connection", async () => {
  const socket = connect(port, "127.0.0.1");
  const ask = async (body: string): Promise<string> => {
    const head = `POST /v3/kv/range HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: ${body.length}`;
    socket.write(`${head}\r\n\r\n${body}`);
    return await new Promise((resolve) => socket.once("data", (data) => resolve(String(data))));
  };
  const refused = '{"code":3,"message":"etcdserver: key is not provided"}';
  expect(await ask("{}")).toMatch(new RegExp(`\r\nContent-Length: ${refused.length}\r\n.*${refused}$`, "s"));
  expect(await ask(`{"key":"${base64("k")}"}`)).toMatch(
    /^HTTP\/1.1 200 OK\r\n.*\r\nContent-Length: \d+\r\n/s,
  );
  socket.destroy();
});

test("a response contains all keys, however many there are", async () => {
  const value = base64("x".repeat(1000));
  const puts = Array.from({ length: 100 }, (_, i) => ({ request_put: { key: base64(`k${i}`), value } }));
  for (let i = 0; i < 10; i++) {
    const success = puts.map(({ request_put: put }) => ({
      request_put: { ...put, key: base64(`${i}/${put.key}`) },
    }));
    expect((await post("/v3/kv/txn", { success })).status).toBe(200);
  }
  const { body } = await post("/v3/kv/range", { key: "AA==", range_end: "AA==" });
  expect(body.kvs).toHaveLength(1000);
  expect(body.count).toBe("1000");
});

test("streams the events of a watch, and cancels it when its client disconnects", async () => {
  const response = await send("/v3/watch", JSON.stringify({ create_request: { key: base64("k") } }));
  const lines = response.setEncoding("utf8")[Symbol.asyncIterator]();
  expect(JSON.parse((await lines.next()).value)).toMatchObject({ result: { created: true } });
  await post("/v3/kv/put", { key: base64("k"), value: base64("v") });
  const { value } = await lines.next();
  expect(JSON.parse(value)).toMatchObject({ result: { events: [{ kv: { key: base64("k") } }] } });
  response.destroy();
  await expect.poll(metrics).toContain("\netcd_debugging_mvcc_watcher_total 0\n");
});

async function metrics(): Promise<string> {
  const response = await send("/metrics", "", { method: "GET" });
  let text = "";
  for await (const chunk of response) text += chunk;
  return text;
}

test("a monitoring listener accepts any host name from clients that are not web pages", async () => {
  const monitored = await startWith({ listenMetricsUrls: ["http://127.0.0.1:0"], hostWhitelist: ["member"] });
  const port = monitored["listeners"].port("metrics", 0);
  const headers = { host: "10.0.0.1:2381", origin: "http://a.example" };
  const response = await send("/health", "", { method: "GET", headers, port });
  expect(response.statusCode).toBe(200);
  expect(response.headers["access-control-allow-origin"]).toBeUndefined();
  expect((await send("/health", "", { method: "OPTIONS", port })).statusCode).toBe(405);
  const asClient = await send("/health", "", { method: "GET", headers, port: monitored.clientPort() });
  expect(asClient.statusCode).toBe(421);
  await monitored.stop();
});

test("counts promotions by the reason of their rejection", async () => {
  await post("/v3/cluster/member/promote", { ID: 5 });
  const sample = 'etcd_server_learner_promote_failures{Reason="etcdserver: member not found"} 1';
  expect(await metrics()).toContain(sample);
});

test("a start counts no failed read, and a write that is rejected when it is applied is a success", async () => {
  expect((await post("/v3/lease/revoke", { ID: 99 })).status).toBe(404);
  const samples = await metrics();
  expect(samples).toContain("\netcd_server_read_indexes_failed_total 0\n");
  const revoked = 'etcd_server_request_duration_seconds_count{success="true",type="LeaseRevoke"} 1\n';
  expect(samples).toContain(revoked);
});

test("takes a WebSocket for a request with a body and a response of many messages", async () => {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/v3/lease/keepalive`);
  const received: unknown[] = [];
  socket.on("message", (data) => received.push(JSON.parse(String(data))));
  await new Promise((resolve) => socket.once("open", resolve));
  for (const ID of [1, 2]) socket.send(JSON.stringify({ ID }));
  await expect.poll(() => received).toMatchObject([{ result: { ID: "1" } }, { result: { ID: "2" } }]);
  socket.close();
  await new Promise((resolve) => socket.once("close", resolve));
});

test("a long response that is in flight when the server stops arrives complete", async () => {
  const client = etcd.client();
  const value = Buffer.alloc(1_000_000, "v");
  for (let i = 0; i < 8; i++) await client.kv.put(`k${i}`, value);
  const response = await send("/v3/kv/range", JSON.stringify({ key: base64("k"), range_end: base64("l") }));
  let text = "";
  let stopped: Promise<void> | undefined;
  for await (const chunk of response) {
    text += chunk;
    stopped ??= etcd.stop();
  }
  expect(JSON.parse(text).kvs).toHaveLength(8);
  await stopped;
});

test("a WebSocket without a request yet is closed when the server stops", async () => {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/v3/kv/range`);
  await new Promise((resolve) => socket.once("open", resolve));
  const closed = new Promise((resolve) => socket.once("close", resolve));
  await etcd.stop();
  await closed;
});

test("serves clients that offer an upgrade to HTTP/2 in their first request, as Java clients do", async () => {
  const body = JSON.stringify({ key: base64("k") });
  const socket = connect(port, "127.0.0.1");
  socket.write(
    "POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n" +
      `HTTP2-Settings: AAMAAABkAAQAAP__\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  const text = await new Promise<string>((resolve) => socket.once("data", (data) => resolve(String(data))));
  expect(text).toMatch(/^HTTP\/1.1 200 OK\r\n/);
  socket.destroy();
});

test("provides mutually exclusive locks", async () => {
  for (const ID of [1, 2]) await post("/v3/lease/grant", { TTL: 60, ID });
  const first = await post("/v3/lock/lock", { name: base64("l"), lease: 1 });
  let isHeld = false;
  const second = post("/v3/lock/lock", { name: base64("l"), lease: 2 }).then((answer) => {
    isHeld = true;
    return answer;
  });
  await post("/v3/kv/range", { key: base64("l") });
  expect(isHeld).toBe(false);
  await post("/v3/lock/unlock", { key: first.body.key });
  expect((await second).body.key).toBe(base64("l/2"));
});

test("the gateway serves nothing when it is disabled", async () => {
  const without = await startWith({ enableGrpcGateway: false });
  const response = await send("/v3/kv/range", "{}", { port: without.clientPort() });
  expect(response.statusCode).toBe(404);
  response.resume();
  await without.stop();
});

test("after a body that is rejected early, the next request on the connection is served", async () => {
  const socket = connect(port, "127.0.0.1");
  let answers = "";
  socket.on("data", (chunk) => {
    answers += chunk;
  });
  const long = Buffer.alloc(12_000_000, "a");
  socket.write(`POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: ${long.length + 8}\r\n\r\n{"key":"`);
  socket.write(long);
  socket.write("GET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
  await new Promise((resolve) => socket.on("close", resolve));
  expect(answers).toContain("received message larger than max");
  expect(answers).toMatch(/"etcdserver":"3\.7/);
});
