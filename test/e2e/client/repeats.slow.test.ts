// Mirrors, leaderships, registrations and views against a real member, when a request arrives after its retry,
// a member is away, or a proxy hides that it is frozen. test/reliability/recipes has the same under seeded faults.

import { describe, expect, onTestFinished, test } from "vitest";
import {
  CallFailure,
  Client,
  type ClientConfig,
  type Connection,
  Election,
  mirror,
  rpcConnector,
  Session,
  StatusCode,
  utf8Text,
} from "#client";
import { ErrCompacted } from "#proto";
import { until } from "#testing";
import { newMember, type ProcessMember, selectedTargets } from "../../support/index.js";
import { startMember } from "./member.js";
import { Relay } from "./relay.js";

describe.each(selectedTargets())("with %s", (target) => {
  let member: ProcessMember;
  let direct: Client;
  startMember(target, (started) => {
    member = started.member;
    direct = started.client;
  });

  /** Opens a client whose connections `disturb` may change. */
  function open(disturb: (connection: Connection) => void, options: Partial<ClientConfig> = {}): Client {
    const connect: ReturnType<typeof rpcConnector>["connect"] = async (...args) => {
      const connection = await rpcConnector().connect(...args);
      disturb(connection);
      return connection;
    };
    const client = new Client({ endpoints: [member.endpoint], connector: { connect }, ...options });
    onTestFinished(() => client.close());
    return client;
  }

  /** The first request that contains `text` fails, and reaches the member only when `arrive` is called. */
  function withLateRequest(text: string): { client: Client; arrive(): Promise<unknown> } {
    let late: (() => Promise<unknown>) | undefined;
    const client = open((connection) => {
      const unary = connection.unary.bind(connection);
      connection.unary = (path, request, settings) => {
        if (late !== undefined || !Buffer.from(request).includes(text)) return unary(path, request, settings);
        const copy = Buffer.from(request);
        // The member may reject it, for example because its lease is gone.
        late = () => unary(path, copy, { metadata: {} }).catch((failure: unknown) => failure);
        return Promise.reject(new CallFailure(StatusCode.Unavailable, "connection reset"));
      };
    });
    return { client, arrive: () => late!() };
  }

  async function stateOf(prefix: string, client = direct): Promise<object> {
    return Object.fromEntries(await client.namespace(prefix).list());
  }

  /** Mirrors `name/` to `name-copy/` until the test ends. */
  function startMirror(
    name: string,
    source: Client,
    destination: Client,
    onRetry?: () => void,
  ): Promise<void> {
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const prefixes = { prefix: `${name}/`, destinationPrefix: `${name}-copy/` };
    return mirror({ source, destination, ...prefixes, onRetry, signal: stop.signal });
  }

  // Each step puts a value, or deletes a key.
  test.each([
    { name: "overwritten", late: "LATE", steps: ["a=1", "a=LATE", "a=2"] },
    { name: "deleted", late: "LATE", steps: ["a=1", "b=LATE", "b"] },
    { name: "emptied", late: "LATE", steps: ["a=LATE", "a"] },
    // This is the encoding of a deletion of the key.
    { name: "created", late: "\x1a\x10\n\x0ecreated-copy/b", steps: ["a=1", "b=1", "b", "b=2"] },
  ])(
    "a late request of a mirror does not change a key that was $name since",
    async ({ name, late, steps }) => {
      const { client, arrive } = withLateRequest(late);
      void startMirror(name, direct, client);
      for (const [key, value] of steps.map((step) => step.split("="))) {
        await (value === undefined
          ? direct.kv.delete(`${name}/${key}`)
          : direct.kv.put(`${name}/${key}`, value));
        await expect.poll(() => stateOf(`${name}-copy/`)).toEqual(await stateOf(`${name}/`));
      }
      await arrive();
      expect(await stateOf(`${name}-copy/`)).toEqual(await stateOf(`${name}/`));
      const { kvs } = await direct.kv.get(`${name}-copy/`, { prefix: true });
      expect(kvs.filter(({ lease }) => lease !== 0n)).toEqual([]);
    },
  );

  test("a late proclaim does not replace a newer value", async () => {
    const { client, arrive } = withLateRequest("older");
    const session = await Session.create(client, { ttl: 30 });
    const leadership = await new Election(client, "election").campaign(session, "first");
    await Promise.all([leadership.proclaim("older"), leadership.proclaim("newest")]);
    await arrive();
    expect(Object.values(await stateOf("election/"))).toEqual(["newest"]);
  });

  test("a late update of a registration does not replace a newer value, not even briefly", async () => {
    const { client, arrive } = withLateRequest("older");
    const registration = await client.register("service", "first", { ttl: 30 });
    await registration.update("older");
    await registration.update("newest");
    await arrive();
    const [kv] = (await direct.kv.get("service")).kvs;
    expect([utf8Text(kv.value), kv.version]).toEqual(["newest", 3]);
  });

  test("a mirror waits while its destination restarts", async () => {
    const other = await newMember(target).start();
    onTestFinished(() => other.destroy());
    const destination = open(() => {}, { endpoints: [other.endpoint], unreachableAfterMs: 100 });
    await direct.kv.put("restart/revoked", "1");
    let retries = 0;
    const running = startMirror("restart", direct, destination, () => retries++);
    await expect.poll(() => stateOf("restart-copy/", destination)).toEqual({ revoked: "1" });
    await other.stop();
    await direct.kv.delete("restart/revoked");
    await Promise.race([running, until(() => retries >= 2)]);
    await other.start();
    await expect.poll(() => stateOf("restart-copy/", destination), { timeout: 20_000 }).toEqual({});
  });

  test.each(["nothing", "a put", "a deletion"])(
    "a mirror that has missed %s is compacted",
    async (missed) => {
      const relay = await Relay.to(member.endpoint);
      onTestFinished(() => relay.close());
      await direct.kv.put(`${missed}/a`, "1");
      const source = open(() => {}, { endpoints: [relay.endpoint], silentAfterMs: 400 });
      let reads = 0;
      const get = source.kv.get.bind(source.kv);
      source.kv.get = (...args) => get(...args).finally(() => reads++);
      const running = startMirror(missed, source, direct);
      await expect.poll(() => stateOf(`${missed}-copy/`)).toEqual({ a: "1" });
      relay.forward("nothing", "nothing");
      if (missed === "a put") await direct.kv.put(`${missed}/a`, "2");
      if (missed === "a deletion") await direct.kv.delete(`${missed}/a`);
      await direct.kv.put("other", "1");
      await direct.kv.compact((await direct.kv.put("other", "2")).header.revision);
      relay.forward("nothing", "everything");
      if (missed !== "nothing") return expect(running).rejects.toMatchObject({ row: ErrCompacted });
      // The first read was the initial copy.
      await until(() => reads === 2);
      await direct.kv.put(`${missed}/b`, "2");
      await expect.poll(() => stateOf(`${missed}-copy/`)).toEqual({ a: "1", b: "2" });
    },
  );

  test("a view notices that its stream is frozen behind a proxy that serves all other calls", async () => {
    let frozenStreams = 0;
    let streams = 0;
    let responses = 0;
    const client = open(
      (connection) => {
        const stream = connection.stream.bind(connection);
        connection.stream = (path, settings, observer) => {
          const number = ++streams;
          const onMessage = (message: Uint8Array): void => {
            responses++;
            if (number > frozenStreams) observer.onMessage(message);
          };
          return stream(path, settings, { onMessage, onEnd: (failure) => observer.onEnd(failure) });
        };
      },
      { silentAfterMs: 400 },
    );
    const view = await client.view("proxied/");
    await until(() => responses > 3, "the member has responded to three probes");
    expect({ stale: view.stale, streams }).toEqual({ stale: false, streams: 1 });
    frozenStreams = 2;
    await direct.kv.put("proxied/a", "new");
    await until(() => view.stale);
    await until(() => view.get("proxied/a") === "new" && !view.stale);
    expect(streams).toBe(3);
  });

  test.each(["its ID", "a new ID"])(
    "a view reads a cluster again that was replaced, and has %s",
    async (id) => {
      const first = await newMember(target).start();
      const second = await newMember(target).start();
      onTestFinished(async () => void (await Promise.all([first.destroy(), second.destroy()])));
      const [before, after] = [first, second].map(({ endpoint }) =>
        open(() => {}, { endpoints: [endpoint] }),
      );
      await before.kv.put("flags/a", "lost");
      for (const key of ["flags/a", "other", "other"]) await after.kv.put(key, "saved");
      const client = open(() => {}, { endpoints: [first.endpoint] });
      if (id === "its ID") {
        const get = client.kv.get.bind(client.kv);
        client.kv.get = async (...args) => {
          const response = await get(...args);
          response.header.clusterId = 1n;
          return response;
        };
      }
      const view = await client.view("flags/");
      client.setEndpoints([second.endpoint]);
      await until(() => view.get("flags/a") === "saved" && !view.stale);
    },
  );

  test("a view loads although its keys take longer than callTimeoutMs to arrive", async () => {
    const relay = await Relay.to(member.endpoint);
    onTestFinished(() => relay.close());
    const stalled: Connection[] = [];
    await open((connection) => stalled.push(connection), { endpoints: [relay.endpoint] }).kv.put(
      "large/a",
      "1",
    );
    relay.forward("nothing", "nothing");
    // A request with less than 700 ms runs into its timeout.
    const slowly = (connection: Connection): void => {
      const unary = connection.unary.bind(connection);
      connection.unary = (path, request, settings) =>
        settings.timeoutMs! < 700
          ? stalled[0].unary(path, request, settings)
          : unary(path, request, settings);
    };
    expect((await open(slowly, { callTimeoutMs: 200 }).view("large/")).size).toBe(1);
  });
});
