// Compares our Lock and Election services, on a client and in a member, with the Go etcd's. The same calls
// must get the same responses.

import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { utf8 } from "#base";
import { Client, type EtcdError, type UnaryMethod } from "#client";
import { electionpb, lockpb } from "#proto";
import { inProcessConnector } from "#proxy";
import { dial, RpcListener, RpcServer } from "#rpc";
import { until } from "#testing";
import { streamOn } from "../../../src/rpc/testing/message-stream.js";
import { have, newMember, type ProcessMember } from "../../support/index.js";
import { registerLockServices } from "./lock-services.js";

describe.skipIf(!have("reference"))("Lock and Election", () => {
  let member: ProcessMember;
  let backend: Client;
  let theirs: Client;
  let ours: Client;
  const server = new RpcServer();
  const listener = new RpcListener({ rpc: server });

  beforeAll(async () => {
    member = newMember("reference");
    await member.start();
    backend = new Client({ endpoints: [member.endpoint] });
    registerLockServices(server, backend);
    await listener.listen({ host: "127.0.0.1", port: 0 });
    theirs = new Client({ endpoints: [member.endpoint] });
    ours = new Client({ endpoints: ["127.0.0.1:1"], connector: inProcessConnector(server) });
  });

  afterAll(async () => {
    for (const client of [backend, theirs, ours]) client?.close();
    await listener.close();
    server.close();
    await member?.destroy();
  });

  /** The response as JSON without what differs from run to run: ids, terms, revisions relative to `base`. */
  async function ask<I extends DescMessage, O extends DescMessage>(
    client: Client,
    method: UnaryMethod<I, O>,
    init: MessageInitShape<I>,
    base: number,
  ): Promise<unknown> {
    try {
      const response = await client.call(method, create(method.input, init));
      const json = JSON.stringify(toJson(method.output, response));
      return json
        .replace(/"(clusterId|memberId|raftTerm)":"\d+",?/g, "")
        .replace(
          /"(\w*[rR]ev\w*)":"(\d+)"/g,
          (_all, name, revision) => `"${name}":+${Number(revision) - base}`,
        );
    } catch (error) {
      return (error as EtcdError).status;
    }
  }

  test("responds as the reference does", async () => {
    const lock = lockpb.Lock.method;
    const election = electionpb.Election.method;
    const run = async (client: Client, store = backend): Promise<unknown[]> => {
      // The same leases and names for both; everything is deleted in between.
      await store.kv.delete("", { prefix: true });
      for (const id of [11n, 12n]) await store.lease.grant(60, { id });
      const base = (await store.kv.put("base", "")).header.revision;
      const answers: unknown[] = [];
      const call = async <I extends DescMessage, O extends DescMessage>(
        method: UnaryMethod<I, O>,
        init: MessageInitShape<I>,
      ): Promise<void> => void answers.push(await ask(client, method, init, base));
      await call(lock.lock, { name: utf8("l"), lease: 11n });
      await call(lock.lock, { name: utf8("l"), lease: 11n });
      await call(lock.lock, { name: utf8(""), lease: 11n });
      await call(lock.lock, { name: utf8("l"), lease: 99n });
      await call(lock.lock, { name: Uint8Array.of(0xff, 0), lease: 12n });
      await call(lock.unlock, { key: utf8("l/b") });
      await call(lock.unlock, { key: utf8("l/b") });
      await call(lock.unlock, {});
      await call(election.leader, { name: utf8("e") });
      await call(election.campaign, { name: utf8("e"), lease: 11n, value: utf8("one") });
      await call(election.campaign, { name: utf8("e"), lease: 99n, value: utf8("one") });
      await call(election.leader, { name: utf8("e") });
      const { kvs } = await store.kv.get("e/b");
      const leader = { name: utf8("e"), key: utf8("e/b"), rev: BigInt(kvs[0].createRevision), lease: 11n };
      await call(election.proclaim, { leader, value: utf8("two") });
      await call(election.proclaim, { leader: { ...leader, rev: 1n }, value: utf8("three") });
      await call(election.proclaim, {});
      await call(election.leader, { name: utf8("e") });
      await call(election.resign, {});
      await call(election.resign, { leader });
      await call(election.resign, { leader });
      for (const id of [11n, 12n]) await store.lease.revoke(id);
      return answers;
    };
    const expected = await run(theirs);
    expect(await run(ours)).toEqual(expected);
    const own = newMember("process");
    await own.start();
    const client = new Client({ endpoints: [own.endpoint] });
    expect(await run(client, client)).toEqual(expected);
    client.close();
    await own.destroy();
    expect(expected).toContain("rpc error: code = Unknown desc = election: no leader");
  });

  test("makes a caller wait for its turn, and forgets one that goes away", async () => {
    const call = (lease: bigint, signal?: AbortSignal): Promise<lockpb.LockResponse> =>
      ours.call(lockpb.Lock.method.lock, create(lockpb.LockRequestSchema, { name: utf8("w"), lease }), {
        signal,
      });
    for (const id of [21n, 22n, 23n]) await backend.lease.grant(60, { id });
    const keys = (count: number): Promise<void> =>
      until(async () => (await backend.kv.get("w/", { prefix: true })).count === count);
    const { key } = await call(21n);
    const abort = new AbortController();
    const gone = call(22n, abort.signal);
    await keys(2);
    const next = call(23n);
    await keys(3);
    abort.abort();
    await expect(gone).rejects.toThrow("context canceled");
    await keys(2);
    await ours.call(lockpb.Lock.method.unlock, create(lockpb.UnlockRequestSchema, { key }));
    expect(Buffer.from((await next).key).toString()).toBe("w/17");
  });

  test("streams leaders to observers, over the network too", async () => {
    const connection = await dial({ address: { host: "127.0.0.1", port: listener.port } });
    const stream = streamOn(connection, "/v3electionpb.Election/Observe");
    const request = create(electionpb.LeaderRequestSchema, { name: utf8("o") });
    void stream.send(toBinary(electionpb.LeaderRequestSchema, request));
    stream.end();
    const messages = stream[Symbol.asyncIterator]();
    const next = async (): Promise<string> => {
      const { kv } = fromBinary(electionpb.LeaderResponseSchema, (await messages.next()).value);
      return Buffer.from(kv!.value).toString();
    };
    await backend.lease.grant(60, { id: 31n });
    const method = electionpb.Election.method;
    const init = { name: utf8("o"), lease: 31n, value: utf8("first") };
    const { leader } = await ours.call(method.campaign, create(electionpb.CampaignRequestSchema, init));
    expect(await next()).toBe("first");
    const proclaim = create(electionpb.ProclaimRequestSchema, { leader, value: utf8("second") });
    await ours.call(method.proclaim, proclaim);
    expect(await next()).toBe("second");
    connection.close();
  });
});
