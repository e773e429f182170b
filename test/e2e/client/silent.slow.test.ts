// A client with its default options and one address, whose connection goes silent. The members enforce their
// default limits on pings. src/client/silent.test.ts has the exact times, on a fake clock.

import { describe, expect, type TestContext, test } from "vitest";
import { Client, rpcConnector, StatusCode, utf8Text } from "#client";
import { until } from "#testing";
import type { Connector } from "../../../src/client/transport.js";
import { selectedTargets } from "../../support/index.js";
import { startMember } from "./member.js";
import { Relay } from "./relay.js";

/** etcd disconnects a client at its third ping in a row that comes too early, and the first never does. */
const PINGS_TO_BE_DISCONNECTED = 4;

describe.each(selectedTargets())("a client behind a load balancer of %s", (target) => {
  let endpoint: string;
  let direct: Client;
  startMember(target, ({ member, client }) => {
    endpoint = member.endpoint;
    direct = client;
  });

  async function start({ onTestFinished }: TestContext, prefix: string, connector?: Connector) {
    const relay = await Relay.to(endpoint);
    const client = new Client({ endpoints: [relay.endpoint], connector });
    onTestFinished(() => {
      client.close();
      relay.close();
    });
    await client.kv.put(prefix, "old");
    return { relay, client, view: await client.view(prefix) };
  }

  test.concurrent.for(["nothing", "pings"] as const)(
    "replaces a connection that forwards %s, and keeps its lock",
    async (mode, context) => {
      const key = `replaced/${mode}`;
      const { relay, client, view } = await start(context, key);
      await client.lock(`locks/${mode}`, { ttl: 10 }, async (lock) => {
        relay.forward(mode, "everything");
        await direct.kv.put(key, "new");
        expect(utf8Text((await client.kv.get(key)).kvs[0].value)).toBe("new");
        await until(() => view.get(key) === "new" && !view.stale);
        const { remainingMs } = lock;
        await until(() => lock.remainingMs > remainingMs, "the lease is renewed");
      });
    },
  );

  test.concurrent("ends a write to a silent member, and its view is stale meanwhile", async (context) => {
    const { relay, client, view } = await start(context, "silent");
    relay.forward("nothing", "nothing");
    const write = client.kv.put("silent", "new").catch((error: unknown) => error);
    await until(() => view.stale);
    expect(await write).toMatchObject({
      code: StatusCode.Unavailable,
      retryable: true,
      message: expect.stringContaining("has not responded"),
    });
    relay.forward("nothing", "everything");
    await until(() => !view.stale);
  });

  test.concurrent("gives a write its whole timeout, even beyond the keepalive", async (context) => {
    const { relay, client, view } = await start(context, "timeout");
    const later = await start(context, "large");
    relay.forward("nothing", "nothing");
    const write = client.kv.put("timeout", "new", { timeoutMs: 200_000 });
    await until(() => view.stale);
    // The keepalive fails a large write without a timeout, on a connection that has gone silent even later.
    later.relay.forward("nothing", "nothing");
    await expect(later.client.kv.put("large", Buffer.alloc(100_000))).rejects.toThrow(/keepalive|ping/i);
    relay.forward("everything", "everything");
    await write;
  });

  test.concurrent("waits for a member that acknowledges pings, and is not disconnected", async (context) => {
    let pings = 0;
    const counting: Connector = {
      async connect(...args) {
        const connection = await rpcConnector().connect(...args);
        const ping = connection.ping!.bind(connection);
        connection.ping = () => {
          pings++;
          ping();
        };
        return connection;
      },
    };
    const { relay, client } = await start(context, "slow", counting);
    relay.forward("pings", "pings");
    const write = client.kv.put("slow", "new");
    await Promise.race([
      write,
      context.expect.poll(() => pings, { timeout: 100_000 }).toBe(PINGS_TO_BE_DISCONNECTED + 1),
    ]);
    expect(relay.closedByBackend).toBe(0);
    relay.forward("everything", "everything");
    await write;
  }, 120_000);
});
