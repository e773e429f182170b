// What must not wait, or go on, for longer than it may: work under a lease that has run out, a call with a timeout,
// a shutdown in an outage, and a lock behind a key that never goes away.

import { once } from "node:events";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { Client, Election, Mutex, Session, StatusCode } from "#client";
import { turns, until } from "#testing";
import { type ProcessMember, selectedTargets } from "../../support/index.js";
import { startMember } from "./member.js";
import { Relay } from "./relay.js";

const ttl = 2;

/** Blocks the event loop, by default until the lease has run out. */
function block(ms = ttl * 1000 + 100): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

function collectWarnings(): string[] {
  const warnings: string[] = [];
  const spy = vi
    .spyOn(process, "emitWarning")
    .mockImplementation((text, options) => void warnings.push(`${options?.code}: ${text}`));
  onTestFinished(() => spy.mockRestore());
  return warnings;
}

describe.each(selectedTargets())("with %s", (target) => {
  let member: ProcessMember;
  let client: Client;
  startMember(target, (started) => {
    ({ member, client } = started);
  });

  async function throughRelay(): Promise<{ relay: Relay; remote: Client }> {
    const relay = await Relay.to(member.endpoint);
    const remote = new Client({ endpoints: [relay.endpoint] });
    onTestFinished(() => {
      remote.close();
      relay.close();
    });
    return { relay, remote };
  }

  test("a lock whose function has blocked the event loop beyond the TTL is lost", async () => {
    await expect(client.lock("blocked", { ttl }, () => block())).rejects.toThrow("the lock was lost");
  });

  test("a leader that has done so campaigns again", async () => {
    const errors: string[] = [];
    let terms = 0;
    const onRetry = ({ message }: Error): void => void errors.push(message);
    await client.lead("blocked", "me", () => ++terms === 1 && block(), { ttl, onRetry });
    expect({ terms, errors }).toEqual({
      terms: 2,
      errors: [expect.stringContaining("the leadership was lost")],
    });
  });

  test("lock and lead reject with the error of a function that has done so and then throws", async () => {
    const error = new Error("the migration has failed");
    const work = (): void => {
      block();
      throw error;
    };
    await expect(client.lock("failed", { ttl }, work)).rejects.toBe(error);
    const firstTerm = vi.fn().mockImplementationOnce(work);
    await expect(client.lead("failed", "me", firstTerm, { ttl, onRetry() {} })).rejects.toBe(error);
  });

  test.each<[string, (signal: AbortSignal) => unknown, string[]]>([
    ["an error of its own", () => Promise.reject(new Error("fenced")), ["fenced"]],
    ["the signal's reason", (signal) => signal.throwIfAborted(), []],
    ["an AbortError", (signal) => once(signal, "never", { signal }), []],
  ])("a leader that throws %s after its signal was aborted campaigns again", async (_, fail, thrown) => {
    const errors: string[] = [];
    let terms = 0;
    const work = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
      if (++terms > 1) return;
      block();
      await until(() => signal.aborted);
      await fail(signal);
    };
    await client.lead("fenced", "me", work, { ttl, onRetry: ({ message }) => void errors.push(message) });
    expect({ terms, errors }).toEqual({
      terms: 2,
      errors: [...thrown, "the leadership was lost"].map((text) => expect.stringContaining(text)),
    });
  });

  test("a TTL of 1.5 times a block plus one second outlasts one that begins just before a renewal", async () => {
    const blockMs = 4000;
    const enough = (1.5 * blockMs) / 1000 + 1;
    const held = client.lock("outlasting", { ttl: enough }, async (lock) => {
      await until(() => lock.remainingMs < enough * 700);
      block(blockMs);
      return lock.whileHeld([]);
    });
    expect(await held).toBe(true);
  });

  test("the jobs that a blocked worker has not started lose no attempt", async () => {
    for (const job of [1, 2, 3]) await client.enqueue("unstarted/", job);
    const stop = new AbortController();
    const [started, failures]: unknown[][] = [[], []];
    const onFailure = (error: unknown): void => void failures.push(error);
    const options = { ttl, retries: 0, concurrency: 3, signal: stop.signal, onFailure };
    const working = client.work("unstarted/", options, (job) => {
      // The cluster takes a moment longer than the client to let the lease expire.
      if (started.push(job) === 1) for (let i = 0; i < 2; i++) block();
    });
    await until(() => started.length + failures.length >= 4);
    stop.abort();
    await working;
    expect(started.toSorted()).toEqual([1, 2, 3]);
    expect(failures).toEqual([
      expect.objectContaining({ message: expect.stringContaining("lost their lease") }),
    ]);
  });

  test("a worker that has blocked the event loop starts no other job under that lease", async () => {
    for (const job of [1, 2]) await client.enqueue("blocked-jobs/", job);
    const stop = new AbortController();
    const claims: number[] = [];
    await client.work("blocked-jobs/", { ttl, concurrency: 2, signal: stop.signal }, (_, { revision }) => {
      if (claims.push(revision) === 1) block();
      else stop.abort();
    });
    // Both first claims were made in one transaction.
    expect(claims[1]).toBeGreaterThan(claims[0]);
  });

  test("a shutdown in an outage does not wait for a job whose handler has returned", async () => {
    const warnings = collectWarnings();
    const { relay, remote } = await throughRelay();
    await client.enqueue("outage/", 1);
    let isHandled = false;
    const working = remote.work("outage/", { ttl: 600, graceMs: Infinity }, () => {
      relay.forward("nothing", "nothing");
      isHandled = true;
    });
    await until(() => isHandled);
    await Promise.all([remote.shutdown({ graceMs: 0 }), working]);
    expect(warnings.filter((text) => text.includes("still shutting down"))).toEqual([]);
  });

  test("a shutdown waits for a handler with an endless grace period that has lost its lease", async () => {
    collectWarnings();
    const { relay, remote } = await throughRelay();
    await client.enqueue("endless/", 1);
    const [lost, gate] = [Promise.withResolvers<unknown>(), Promise.withResolvers<void>()];
    const working = remote.work("endless/", { ttl, graceMs: Infinity }, (_job, { signal }) => {
      relay.forward("nothing", "nothing");
      signal.addEventListener("abort", lost.resolve);
      return gate.promise;
    });
    await lost.promise;
    const shutdown = remote.shutdown({ graceMs: 0 });
    // Once the worker has ended, only the handler keeps the client open.
    await working;
    await turns(20);
    expect(remote.isClosed).toBe(false);
    gate.resolve();
    await shutdown;
  });

  test("timeoutMs ends every call that has an end", async () => {
    const { relay, remote } = await throughRelay();
    const session = await Session.create(remote);
    const lock = await remote.lock("timed", { timeoutMs: 20_000 });
    const election = new Election(remote, "timed-election");
    relay.forward("nothing", "nothing");
    const options = { timeoutMs: 100 };
    const calls = [
      remote.namespace("a").list("", options),
      remote.namespace("a").update("b", () => "c", options),
      remote.stm((tx) => tx.get("a"), options),
      remote.lock("a", options, () => {}),
      lock.whileHeld([], options),
      remote.countJobs("a/", options),
      remote.cancelJob("a/", "b", options),
      Session.create(remote, options),
      new Mutex(session, "a").lock(options),
      new Mutex(session, "b").tryLock(options),
      election.campaign(session, "me", options),
      election.leader(options),
    ];
    const codes = await Promise.all(calls.map((call) => call.catch(({ code }) => code)));
    expect(codes).toEqual(calls.map(() => StatusCode.DeadlineExceeded));
  });

  test("the timeout of a lock does not limit how long it is held", async () => {
    const held = client.lock("long", { timeoutMs: 1500 }, async (lock) => {
      await expect(client.lock("long", { timeoutMs: 1600 })).rejects.toThrow("deadline exceeded");
      return lock.signal.aborted;
    });
    expect(await held).toBe(false);
  });

  test("a warning names the data key that blocks a lock, but not the key of a holder", async () => {
    const warnings = collectWarnings();
    const name = `cart-${target}`;
    await client.lock(name, async () => expect(await client.lock(name, { wait: false })).toBeUndefined());
    expect(warnings).toEqual([]);
    await client.kv.put(`${name}/1`, "data");
    const locked = client.lock(name, () => "held");
    await until(() => warnings.length > 0);
    expect(warnings).toEqual([expect.stringMatching(`^ETCD_FOREIGN_KEY: .*${name}/1`)]);
    await client.kv.delete(`${name}/1`);
    expect(await locked).toBe("held");
  });
});
