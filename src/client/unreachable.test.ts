// Tests the errors of a client that cannot reach its cluster. A misconfiguration is reported immediately, and
// an outage is reported while the client waits.

import { expect, onTestFinished, test, vi } from "vitest";
import { StatusCode } from "#proto";
import { RpcListener, RpcServer, TlsRules } from "#rpc";
import { until } from "#testing";
import { Authority } from "../../test/e2e/client/certificates.js";
import { Client } from "./client.js";
import type { ClientConfig } from "./config.js";
import type { HoldOptions } from "./recipes/hold.js";
import { FakeCluster } from "./testkit.js";
import { CallFailure, type Connector } from "./transport.js";

/** Calls that wait through an outage. */
const WAITING: readonly [name: string, call: (client: Client, options: HoldOptions) => Promise<unknown>][] = [
  ["view", (client, options) => client.view("a/", options)],
  ["lock", (client, options) => client.lock("a", options)],
  ["lead", (client, options) => client.lead("a", "me", () => {}, options)],
  ["register", (client, options) => client.register("a", "me", options)],
];

test.each(WAITING)("%s: a misconfigured client fails at once", async (_, call) => {
  const reason = "the server's certificate is signed by an unknown authority";
  const connector: Connector = {
    connect: () => Promise.reject(new CallFailure(StatusCode.Unavailable, "x509", true, reason, true)),
  };
  const client = new Client({
    endpoints: ["a:1", "b:1"],
    connector,
    unreachableAfterMs: Number.POSITIVE_INFINITY,
  });
  const error = await call(client, {}).catch((cause: unknown) => cause);
  const message = `etcdclient: cannot reach a:1: ${reason}; b:1: ${reason}`;
  expect(error).toMatchObject({ retryable: false, message });
  client.close();
});

test.each(WAITING)(
  "%s: a cluster that was never reached is reported, and then the call fails",
  async (_, call) => {
    const cluster = new FakeCluster();
    cluster.down.add(1);
    const client = cluster.client([1], { callTimeoutMs: undefined, unreachableAfterMs: 30 });
    const reported: string[] = [];
    const onRetry = ({ message }: Error): void => void reported.push(message);
    const message = "etcdclient: cannot reach 127.0.0.1:1: refused";
    await expect(call(client, { onRetry })).rejects.toThrow(message);
    expect(reported).toEqual([message]);
    client.close();
  },
);

test.each(WAITING)("%s: an outage is waited out, and an abort during it names the cause", async (_, call) => {
  const cluster = new FakeCluster();
  const client = cluster.client([1], { callTimeoutMs: undefined, unreachableAfterMs: 30 });
  await client.kv.get("a");
  cluster.down.add(1);
  cluster.lost.get(1)!();
  const abort = new AbortController();
  let retries = 0;
  const waiting = call(client, { signal: abort.signal, onRetry: () => void retries++ });
  const ended = waiting.then(
    () => undefined,
    (error: unknown) => error,
  );
  await until(() => retries === 3);
  abort.abort(new Error("enough"));
  const error = await ended;
  // `lead` ends without an error.
  if (error !== undefined)
    expect(error).toMatchObject({
      name: "AbortError",
      code: StatusCode.Canceled,
      message: /enough; cannot reach .*refused/,
    });
  client.close();
});

/** What "Outages" in docs/client.md says of an application that starts while its cluster is down. */
const STARTS: readonly { failure: string; options: Partial<ClientConfig>; givesUp: boolean }[] = [
  { failure: "connection refused", options: {}, givesUp: true },
  { failure: "connection refused", options: { username: "app", password: "secret" }, givesUp: true },
  { failure: "connection refused", options: { callTimeoutMs: 10 }, givesUp: false },
  {
    failure: "connection refused",
    options: { callTimeoutMs: 10, username: "a", password: "b" },
    givesUp: false,
  },
  { failure: "i/o timeout", options: {}, givesUp: false },
];

test.each(STARTS)("at a start with $failure and $options, they give up: $givesUp", async (start) => {
  const failure = new CallFailure(StatusCode.Unavailable, start.failure, true);
  const connector: Connector = { connect: () => Promise.reject(failure) };
  const outcomes = WAITING.map(([, call]) => {
    const client = new Client({ endpoints: ["a:1"], connector, unreachableAfterMs: 10, ...start.options });
    onTestFinished(() => client.close());
    return new Promise<string>((resolve) => {
      let retries = 0;
      const onRetry = (): unknown => ++retries === 3 && resolve("waits");
      call(client, { onRetry }).catch(() => resolve("gives up"));
    });
  });
  expect(await Promise.all(outcomes)).toEqual(WAITING.map(() => (start.givesUp ? "gives up" : "waits")));
});

test("a client that keeps waiting for a cluster that it has never reached emits a warning", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const cluster = new FakeCluster();
  cluster.down.add(7);
  const client = cluster.client([7], { callTimeoutMs: 10 });
  const view = client.view("a/").catch((error: unknown) => error);
  await until(() => warn.mock.calls.length > 0);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining("127.0.0.1:7"), { code: "ETCD_UNREACHABLE" });
  client.close();
  expect(await view).toMatchObject({ code: StatusCode.Canceled });
});

test("an https port without https:// is an error at once", async () => {
  const { cert, key } = await (await Authority.create()).issue({ ips: ["127.0.0.1"] });
  const tls = new TlsRules({ cert: Buffer.from(cert), key: Buffer.from(key) });
  const listener = new RpcListener({ rpc: new RpcServer(), tls });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const client = new Client({ endpoints: [`127.0.0.1:${listener.port}`] });
  const error = await client.lock("a").catch((cause: unknown) => cause);
  expect(error).toMatchObject({ retryable: false });
  expect((error as Error).message).toContain("https://");
  client.close();
  await listener.close();
});
