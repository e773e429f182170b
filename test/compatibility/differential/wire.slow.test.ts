// Compares our response headers, trailers and DATA frames with the Go etcd's, for each kind of call and each
// outcome. Clients rely on more than gRPC's specification promises, so a difference needs a reason in DIFFERENCES.

import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { have, newMember, type Target } from "../../support/index.js";
import { message, uint32 } from "../http2/raw-client.js";
import { WireCall } from "./wire-call.js";

const RANGE = "/etcdserverpb.KV/Range";
const PUT = "/etcdserverpb.KV/Put";
const LOCK = "/v3lockpb.Lock/Lock";
const SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot";
const OBSERVE = "/v3electionpb.Election/Observe";
const WATCH = "/etcdserverpb.Watch/Watch";
const RENEW = "/etcdserverpb.Lease/LeaseKeepAlive";

/** A protobuf field with fewer than 128 bytes. */
function field(number: number, content: string | Buffer): Buffer {
  return Buffer.concat([Buffer.of((number << 3) | 2, content.length), Buffer.from(content as string)]);
}

function compressed(bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.of(1), uint32(bytes.length), bytes]);
}

const EMPTY = message("");
const KEY = field(1, "small");
const UNDECODABLE = message(Buffer.of(0x0a, 0x7f));
const TOO_LARGE = Buffer.concat([Buffer.of(0), uint32(3 << 20)]);
/** The field of a request that names lease 1. */
const LEASE = Buffer.of(0x08, 1);
/** The lock "held" has an owner, which the election of the same name reports as its leader. */
const HELD = field(1, "held");
const GZIP = { "grpc-encoding": "gzip" };
const DEADLINE = { "grpc-timeout": "300m" };
const DEADLINE_EXCEEDED = [
  "HEADERS :status=200 | content-type=application/grpc | grpc-status=4 | grpc-message=context deadline exceeded",
  "END_STREAM",
];

type Fields = Readonly<Record<string, string>>;
type Scenario = (endpoint: string) => Promise<string[]>;

function scenario(path: string, fields: Fields, run: (call: WireCall) => Promise<void>): Scenario {
  return async (endpoint) => {
    using call = await WireCall.open(endpoint, path, fields);
    await run(call);
    return await call.transcript();
  };
}

/** Sends the whole request, and waits for the end of the response. */
function request(path: string, body: Buffer, fields: Fields = {}): Scenario {
  return scenario(path, fields, (call) => {
    call.end(body);
    return call.untilEnd();
  });
}

/** Leaves the client's side of the stream open, and waits for the end of the response. */
function unfinished(path: string, body: Buffer, fields: Fields = {}): Scenario {
  return scenario(path, fields, (call) => {
    call.send(body);
    return call.untilEnd();
  });
}

/** Waits for the first message of the response, and then does `next`. */
function afterResponse(path: string, body: Buffer, next: (call: WireCall) => unknown): Scenario {
  return scenario(path, {}, async (call) => {
    if (path === OBSERVE) call.end(body);
    else call.send(body);
    await call.untilData((bytes) => bytes.length > 0);
    await next(call);
  });
}

/** A watcher whose window is closed while its events are written. Some of them are larger than a frame. */
async function pausedWatch(endpoint: string): Promise<string[]> {
  using call = await WireCall.open(endpoint, WATCH, {}, true);
  const { header } = await put(endpoint, "paused", "first");
  const revision = Buffer.of(0x18, Number(header.revision));
  call.send(message(field(1, Buffer.concat([field(1, "paused"), revision]))));
  for (const bytes of [10, 10, 1000, 9000, 40_000, 10, 9000, 9000])
    await put(endpoint, "paused", "x".repeat(bytes));
  await put(endpoint, "paused", "the last");
  call.resume();
  await call.untilData((bytes) => bytes.includes("the last"));
  return await call.transcript();
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "unary: OK": request(RANGE, message(KEY)),
  "unary: a response of 40 KB": request(RANGE, message(field(1, "medium"))),
  "unary: a response of 1 MB": request(RANGE, message(field(1, "large/0"))),
  "unary: a response of 6 MB": request(
    RANGE,
    message(Buffer.concat([field(1, "large/"), field(2, "large0")])),
  ),
  "unary: an error": request(PUT, EMPTY),
  "unary: cancelled": scenario(LOCK, {}, async (call) => {
    call.end(message(HELD));
    call.cancel();
  }),
  "unary: an unknown method": request("/etcdserverpb.KV/Nothing", EMPTY),
  "unary: an unknown service": request("/nobody.Nothing/Do", EMPTY),
  "unary: too large": unfinished(PUT, TOO_LARGE),
  "unary: undecodable": request(RANGE, UNDECODABLE),
  "unary: compressed": request(RANGE, compressed(gzipSync(KEY)), GZIP),
  "unary: compressed, and an error": request(PUT, compressed(gzipSync("")), GZIP),
  "unary: too large after decompression": request(PUT, compressed(gzipSync(Buffer.alloc(3 << 20))), GZIP),
  "unary: corrupt compression": request(RANGE, compressed(KEY), GZIP),
  "unary: compressed without an encoding": request(RANGE, compressed(gzipSync(KEY))),
  "unary: an unknown encoding": request(RANGE, compressed(KEY), { "grpc-encoding": "snappy" }),
  "unary: the client accepts gzip": request(RANGE, message(KEY), { "grpc-accept-encoding": "gzip" }),
  "unary: a content subtype": request(RANGE, message(KEY), { "content-type": "application/grpc+proto" }),
  "unary: a bad content type": request(RANGE, message(KEY), { "content-type": "text/plain" }),
  "unary: GET": request(RANGE, message(KEY), { ":method": "GET" }),
  "unary: a malformed deadline": request(RANGE, message(KEY), { "grpc-timeout": "5" }),
  "unary: no message": request(RANGE, Buffer.alloc(0)),
  "unary: half a message": request(RANGE, message(KEY).subarray(0, 7)),

  "server stream: OK": request(SNAPSHOT, EMPTY),
  "server stream: cancelled": afterResponse(OBSERVE, message(HELD), (call) => call.cancel()),
  "server stream: too large": unfinished(OBSERVE, TOO_LARGE),
  "server stream: undecodable": request(OBSERVE, UNDECODABLE),
  "server stream: compressed": request(SNAPSHOT, compressed(gzipSync("")), GZIP),
  "server stream: a bad content type": request(SNAPSHOT, EMPTY, { "content-type": "text/plain" }),

  "bidi: OK": request(RENEW, message(LEASE)),
  "bidi: OK without a message": request(RENEW, Buffer.alloc(0)),
  "bidi: many requests in one frame": request(RENEW, Buffer.concat(Array(500).fill(message(LEASE)))),
  "bidi: responses that waited for the window": pausedWatch,
  "bidi: a watch that is half-closed": afterResponse(WATCH, message(field(1, KEY)), (call) => call.end()),
  "bidi: an error after a response": afterResponse(RENEW, message(LEASE), (call) => {
    call.send(TOO_LARGE);
    return call.untilEnd();
  }),
  "bidi: cancelled": afterResponse(WATCH, message(field(1, KEY)), (call) => call.cancel()),
  "bidi: a deadline": unfinished(WATCH, Buffer.alloc(0), DEADLINE),
  "bidi: an unknown method": unfinished("/etcdserverpb.Watch/Nothing", EMPTY),
  "bidi: too large": unfinished(WATCH, TOO_LARGE),
  "bidi: undecodable": unfinished(WATCH, UNDECODABLE),
  "bidi: compressed": request(RENEW, compressed(gzipSync(LEASE)), GZIP),
  "bidi: a bad content type": unfinished(WATCH, EMPTY, { "content-type": "text/plain" }),

  // This one is last, because it enables authentication.
  "server stream: an error": async (endpoint) => {
    await post(endpoint, "auth/user/add", { name: "root", options: { no_password: true } });
    await post(endpoint, "auth/user/grant", { user: "root", role: "root" });
    await post(endpoint, "auth/enable", {});
    return await request(SNAPSHOT, EMPTY)(endpoint);
  },
};

/** A way in which we differ. Each match of `pattern` in either transcript is replaced before they are compared. */
interface Difference {
  readonly reason: string;
  readonly scenarios: RegExp;
  readonly pattern: RegExp;
  readonly replacement: string;
}

const DIFFERENCES: readonly Difference[] = [
  {
    reason:
      "Go compresses a response if its request was compressed. We never do, because that would block the event loop. Each message says whether it is compressed, and clients must accept both.",
    scenarios: /: compressed$/,
    pattern: / \| grpc-encoding=gzip\nDATA compressed/,
    replacement: "\nDATA plain",
  },
  {
    reason:
      "Go echoes the content subtype. Our response headers are a constant, and a missing subtype means protobuf. eetcd sends a subtype, and accepts that.",
    scenarios: /a content subtype/,
    pattern: /\+proto/,
    replacement: "",
  },
  {
    reason:
      "We may send a large response while we still produce it, and then end a frame with each part. Clients must reassemble a message of many frames anyway.",
    scenarios: /a response of 6 MB/,
    pattern: /more frames than necessary/,
    replacement: "the fewest frames",
  },
  {
    reason:
      "The end of these messages is the text of a Go library, which differs between etcd's releases too.",
    scenarios: /undecodable|corrupt compression|a malformed deadline/,
    pattern: /(unmarshalling request|received message|decompress the message|grpc-timeout): .*/,
    replacement: "$1",
  },
  {
    reason:
      "At a deadline, Go's handler races with a timer that resets the stream. We always send the status, as Go does if its handler wins.",
    scenarios: /bidi: a deadline/,
    pattern: /^(.*grpc-status=4 .*\nEND_STREAM\nRST_STREAM 0\n)?RST_STREAM 8$/,
    replacement: `${DEADLINE_EXCEEDED.join("\n")}\nRST_STREAM 0`,
  },
  {
    reason: "etcd 3.5 does not translate this error to its status. We respond as etcd 3.7 does.",
    scenarios: /server stream: an error/,
    pattern: /grpc-status=2 \| grpc-message=auth:/,
    replacement: "grpc-status=3 | grpc-message=etcdserver:",
  },
];

function withoutDifferences(name: string, transcript: readonly string[]): string {
  return DIFFERENCES.filter(({ scenarios }) => scenarios.test(name)).reduce(
    (text, { pattern, replacement }) => text.replace(pattern, replacement),
    transcript.join("\n"),
  );
}

async function post(endpoint: string, path: string, body: object): Promise<{ header: { revision: string } }> {
  const response = await fetch(`http://${endpoint}/v3/${path}`, {
    method: "POST",
    body: JSON.stringify(body),
  });
  expect(response.status).toBe(200);
  return (await response.json()) as { header: { revision: string } };
}

function put(endpoint: string, key: string, value: string): ReturnType<typeof post> {
  return post(endpoint, "kv/put", { key: btoa(key), value: btoa(value) });
}

async function fill({ endpoint }: Target): Promise<void> {
  await put(endpoint, "small", "x");
  await put(endpoint, "medium", "x".repeat(40_000));
  for (let i = 0; i < 6; i++) await put(endpoint, `large/${i}`, "x".repeat(1_000_000));
  await post(endpoint, "lease/grant", { ID: 1, TTL: 3600 });
  await post(endpoint, "lock/lock", { name: btoa("held"), lease: 1 });
}

describe.runIf(have("reference"))("headers, trailers and frames are those of the Go etcd", () => {
  const [ours, etcd] = [newMember("process"), newMember("reference")];
  beforeAll(async () => {
    await Promise.all([ours, etcd].map(async (member) => fill(await member.start())));
  });
  afterAll(() => Promise.all([ours.destroy(), etcd.destroy()]));

  // If these handlers win Go's race, their status depends on where the deadline has interrupted them.
  test.each([
    ["unary", request(LOCK, message(HELD), DEADLINE)],
    ["server stream", request(OBSERVE, message(field(1, "vacant")), DEADLINE)],
  ])("%s: a deadline gets the same status as on a bidi stream", async (_kind, run) => {
    expect(await run(ours.endpoint)).toEqual(DEADLINE_EXCEEDED);
  });

  test.each(Object.entries(SCENARIOS))("%s", async (name, run) => {
    const [actual, expected] = await Promise.all([run(ours.endpoint), run(etcd.endpoint)]);
    expect(withoutDifferences(name, actual)).toBe(withoutDifferences(name, expected));
  });
});
