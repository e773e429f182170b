// Tests what happens to the watches of a stream that the server ends. The cluster is a fake.

import { expect, onTestFinished, test } from "vitest";
import { ErrCompacted, ErrInvalidAuthToken, StatusCode, tooMuchHeld } from "#proto";
import { until } from "#testing";
import { FakeCluster } from "./testkit.js";
import { CallFailure } from "./transport.js";

test("a rejection at a limit spares a watch that is suspended because its reader is slow", async () => {
  const cluster = new FakeCluster();
  const client = cluster.client();
  onTestFinished(() => client.close());
  const [slow, rejected] = ["slow", "rejected"].map((key) => client.watch.create(key));
  await until(() => cluster.streams[0]?.creations.length === 2);
  const [stream] = cluster.streams;
  stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
  let revision = 1n;
  while (slow.isServed) stream.respond({ watchId: 0n, events: [{ kv: { modRevision: ++revision } }] });

  const { message } = tooMuchHeld("user=a", { watchers: 1 }, "--client-limits allows watchers=1");
  stream.observer.onEnd(new CallFailure(StatusCode.ResourceExhausted, message));
  await expect(rejected[Symbol.asyncIterator]().next()).rejects.toThrow("allows watchers=1");
  const reader = slow[Symbol.asyncIterator]();
  for (let read = 1n; read < revision; read++) await reader.next();
  await until(() => cluster.streams[1]?.creations.length === 1);
  expect(cluster.streams[1].creations[0].startRevision).toBe(revision + 1n);
});

test("a monitored watch reports a new stream, but not the end of a suspension", async () => {
  const cluster = new FakeCluster();
  const client = cluster.client();
  onTestFinished(() => client.close());
  const [slow] = ["slow", "other"].map((key) => client.watch.create(key, { createdNotify: true }));
  slow.isMonitored = true;
  await until(() => cluster.streams[0]?.creations.length === 2);
  const [stream] = cluster.streams;
  for (const watchId of [0n, 1n]) stream.respond({ created: true, watchId, header: { revision: 1n } });
  let revision = 1n;
  while (slow.isServed) stream.respond({ watchId: 0n, events: [{ kv: { modRevision: ++revision } }] });
  const reader = slow[Symbol.asyncIterator]();
  for (let read = 0n; read < revision; read++) await reader.next();
  stream.respond({ created: true, watchId: 2n, header: { revision } });
  stream.respond({ watchId: 2n, events: [{ kv: { modRevision: ++revision } }] });
  expect((await reader.next()).value).toMatchObject({ created: false });

  stream.observer.onEnd(new CallFailure(StatusCode.Unavailable, "connection reset"));
  await until(() => cluster.streams[1]?.creations.length === 2);
  cluster.streams[1].respond({ created: true, watchId: 0n, header: { revision } });
  expect((await reader.next()).value).toMatchObject({ created: true });
});

test("a probe needs no token unless a proxy responds, and its denial ends no watch", async () => {
  const cluster = new FakeCluster();
  const client = cluster.client([1], { username: "ada", password: "secret", silentAfterMs: 400 });
  onTestFinished(() => client.close());
  const watcher = client.watch.create("a");
  watcher.isMonitored = true;
  await until(() => cluster.streams[0]?.creations.length === 1);
  const [stream] = cluster.streams;
  stream.respond({ created: true, watchId: 0n, header: { revision: 1n } });
  const rejection = { created: true, canceled: true, watchId: -1n };
  await until(() => stream.creations.length === 2);
  expect(stream.creations[1].startRevision).toBe(-1n);
  stream.respond({ ...rejection, header: { memberId: 1n }, cancelReason: ErrCompacted.message });
  expect(watcher.isServed).toBe(true);
  await until(() => stream.creations.length === 3);
  expect(stream.creations[2].startRevision).toBe(-1n);
  // Without a member's header, the response is a proxy's own.
  stream.respond({ ...rejection, cancelReason: ErrCompacted.message });
  await until(() => stream.creations.length === 4);
  expect(stream.creations[3].startRevision).toBe(0n);
  for (const header of [{}, { memberId: 1n }]) {
    const sent = stream.creations.length;
    stream.respond({ ...rejection, header, cancelReason: ErrInvalidAuthToken.message });
    expect(watcher.isServed).toBe(true);
    await until(() => stream.creations.length > sent);
  }
  stream.respond({ ...rejection, cancelReason: ErrInvalidAuthToken.message });
  expect(cluster.calls.filter((call) => call.endsWith("Authenticate"))).toHaveLength(1);

  // A new watch does need a valid token.
  client.watch.create("b");
  stream.respond({ ...rejection, cancelReason: ErrInvalidAuthToken.message });
  await until(() => cluster.streams[1]?.creations.length === 2);
  expect(cluster.calls.filter((call) => call.endsWith("Authenticate"))).toHaveLength(2);
});
