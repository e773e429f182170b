// A caller cancels a Lock or Campaign at one member, and retries with the same lease at another. The first
// member's cleanup takes effect late. Each member is the service on a client of its own.

import { describe, expect, onTestFinished, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { Client, Election, Mutex } from "#client";
import { DeleteRangeRequest, electionpb, lockpb } from "#proto";
import { inProcessConnector } from "#proxy";
import { RpcServer } from "#rpc";
import { until } from "#testing";
import { newMember } from "../../support/index.js";
import { registerLockServices } from "./lock-services.js";

type Take = (client: Client, lease: bigint, signal?: AbortSignal) => Promise<unknown>;

const name = utf8("l");
const NEVER = new AbortController().signal;
const sessionOf = (client: Client, lease: bigint) => ({
  client,
  lease,
  metadata: undefined,
  lost: NEVER,
  ended: NEVER,
});

function servicesOn(backend: Client): Client {
  const server = new RpcServer();
  registerLockServices(server, backend);
  const client = new Client({ endpoints: ["127.0.0.1:1"], connector: inProcessConnector(server) });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  return client;
}

const TAKES: Readonly<Record<string, Take>> = {
  "the Lock service": (client, lease, signal) =>
    servicesOn(client).call(lockpb.Lock.method.lock, { name, lease }, { signal }),
  "the Election service": (client, lease, signal) =>
    servicesOn(client).call(electionpb.Election.method.campaign, { name, lease, value: name }, { signal }),
  Mutex: (client, lease, signal) =>
    new Mutex(sessionOf(client, lease), name).lock({ signal, reentrant: true }),
  Election: (client, lease, signal) =>
    new Election(client, name).campaign(sessionOf(client, lease), name, { signal }),
};

/** Lease 1 holds the lock. Lease 2 has canceled one call, whose cleanup is held back, and waits with another. */
async function retrying(take: Take) {
  const member = await newMember("embedded").start();
  onTestFinished(() => member.destroy());
  const [slow, client] = [1, 2].map(() => new Client({ endpoints: [member.endpoint] }));
  for (const one of [slow, client]) onTestFinished(() => one.close());
  const keys = async (): Promise<string[]> =>
    (await client.kv.get("l/", { prefix: true })).kvs.map(({ key }) => utf8Text(key));
  for (const id of [1n, 2n]) await client.lease.grant(3600, { id });
  await take(client, 1n);

  const [sendSlowly, send] = [slow, client].map(({ kv }) => kv.txn.bind(kv));
  let cleanUp: (() => Promise<void>) | undefined;
  slow.kv.txn = (txn, options) => {
    if (!(txn.success?.[0] instanceof DeleteRangeRequest)) return sendSlowly(txn, options);
    return new Promise((resolve) => {
      cleanUp = async () => resolve(await sendSlowly(txn));
    });
  };
  const [first, second] = [new AbortController(), new AbortController()];
  const outcomeOf = (call: Promise<unknown>): Promise<string> => call.then(() => "won", String);
  void outcomeOf(take(slow, 2n, first.signal));
  await until(async () => (await keys()).length === 2);
  first.abort();
  await until(() => cleanUp !== undefined);

  let responses = 0;
  client.kv.txn = (txn, options) => send(txn, options).finally(() => responses++);
  const retry = outcomeOf(take(client, 2n, second.signal));
  await until(() => responses > 0);
  return { client, keys, retry, cleanUp: cleanUp!, cancel: () => second.abort() };
}

describe.each(Object.entries(TAKES))("a retry with %s", (_, take) => {
  test.each(["before", "after"])("holds the lock if the cleanup comes %s its turn", async (when) => {
    const { client, keys, retry, cleanUp } = await retrying(take);
    if (when === "before") await cleanUp();
    await client.kv.delete("l/1");
    expect(await retry).toBe("won");
    await cleanUp();
    expect(await keys()).toEqual(["l/2"]);
  });

  test("leaves no key if it is canceled too", async () => {
    const { keys, retry, cleanUp, cancel } = await retrying(take);
    cancel();
    expect(await retry).toContain("context canceled");
    await cleanUp();
    expect(await keys()).toEqual(["l/1"]);
  });

  test("fails if its lease is revoked", async () => {
    const { client, retry, cleanUp } = await retrying(take);
    for (const id of [2n, 1n]) await client.lease.revoke(id);
    expect(await retry).toContain("session is expired");
    await cleanUp();
  });
});

test("a holder that asks the same member again on a new connection causes no write", async () => {
  await using member = await newMember("embedded").start();
  await using first = new Client({ endpoints: [member.endpoint] });
  await using second = new Client({ endpoints: [member.endpoint] });
  const { id: lease } = await first.lease.grant(3600);
  for (const client of [first, second]) await client.call(lockpb.Lock.method.lock, { name, lease });
  expect((await first.kv.get("l/", { prefix: true })).kvs).toMatchObject([{ version: 1 }]);
});
