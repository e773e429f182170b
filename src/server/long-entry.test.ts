// Tests what a member does between the slices of a long entry. Each test decides when the entry ends.

import { afterEach, expect, test, vi } from "vitest";
import { type Clock, NODE_CLOCK, type Steps, utf8 } from "#base";
import {
  ErrLeaseNotFound,
  ErrStopped,
  ErrTimeout,
  MessageType,
  Operation,
  PutRequest,
  RaftMessage,
  type RpcError,
  Snapshot,
  type WriteResult,
} from "#proto";
import { MemoryDisk } from "#storage";
import { until } from "#testing";
import { HealthChecks } from "./http/health.js";
import { Life } from "./testkit.js";

const KEYS = 20;
const [LARGE, OTHER] = [7n, 8n];
const RANGE = { key: utf8("k"), rangeEnd: utf8("l") };
const TXN = { success: [{ request: { case: "requestDeleteRange" as const, value: RANGE } }] };

type Write = (life: Life) => Promise<RpcError | undefined>;
const revoke = (life: Life, ID = LARGE) =>
  life.propose(Operation.LeaseRevoke, Operation.LeaseRevoke.encode({ ID }));
const deleteAll: Write = (life) => life.propose(Operation.DeleteRange, Operation.DeleteRange.encode(RANGE));
const WRITES: [string, Write][] = [
  ["delete", deleteAll],
  ["transaction", (life) => life.propose(Operation.Txn, Operation.Txn.encode(TXN))],
  ["revocation", revoke],
];

const running = new Set<Life>();
afterEach(async () => {
  for (const life of running) {
    await life.server.stop();
    expect(life.fatal).toEqual([]);
  }
  running.clear();
});

async function start(disk: MemoryDisk): Promise<Life> {
  const life = await Life.begin(disk, { slices: { sliceMs: 0, stepKeys: () => 1 } });
  running.add(life);
  return life;
}

async function databaseHash({ backend }: Life): Promise<number> {
  const view = await backend.openView();
  return view.hash().finally(() => view.close());
}

/** Returns a member whose write has deleted half of the keys, and takes empty steps until `finish` is called. */
async function halfway(write: Write) {
  const disk = new MemoryDisk();
  const life = await start(disk);
  const { state } = life.server;
  await until(() => state.members.storesCheckpoints, "the cluster has a version");
  for (const ID of [LARGE, OTHER])
    await life.propose(Operation.LeaseGrant, Operation.LeaseGrant.encode({ ID, TTL: 600n }));
  for (let i = 0; i < KEYS; i++)
    await life.propose(Operation.Put, Operation.Put.encode({ key: utf8(`k${i}`), lease: LARGE }));
  const before = { revision: state.revision, hash: await databaseHash(life) };
  let isHeld = true;
  const isHalfway = (): boolean => state.leases.lookup(LARGE)?.keyCount === KEYS / 2;
  const begin = state.begin.bind(state);
  vi.spyOn(state, "begin").mockImplementationOnce(function* (...entry): Steps<WriteResult> {
    const steps = begin(...entry)!;
    while (!isHalfway()) steps.next();
    while (isHeld) yield;
    return yield* steps;
  });
  const outcome = write(life);
  await until(isHalfway, "half of the keys are deleted");
  const finish = async (): Promise<void> => {
    isHeld = false;
    expect(await outcome).toBeUndefined();
  };
  return { before, disk, finish, life, outcome, state, lease: life.server.services.lease };
}

test.each(WRITES)(
  "renewals and health checks go on during a %s, and nothing shows half of it",
  async (_, write) => {
    const { before, finish, lease, life, state } = await halfway(write);
    const listing = lease.timeToLiveHere(LARGE, true);
    expect(await lease.renewals.renew(OTHER)).toEqual({ ok: true, value: 600 });
    const checks = new HealthChecks(life.server.replica, state.alarms, undefined as never);
    expect(await checks.health(false, ["STUCK"])).toBeUndefined();
    expect([life.has("k0"), state.store.keyCount]).toEqual([true, KEYS]);
    expect({ revision: state.revision, hash: await databaseHash(life) }).toEqual(before);
    await finish();
    expect([life.has("k0"), state.store.keyCount, state.revision]).toEqual([false, 0, before.revision + 1]);
    expect(await listing).toMatchObject(
      write === revoke ? { error: ErrLeaseNotFound } : { value: { keys: [] } },
    );
  },
);

test.each(WRITES)("a member that stops during a %s applies all of it at the next start", async (_, write) => {
  const { before, disk, life, outcome } = await halfway(write);
  running.delete(life);
  await life.server.stop();
  expect(await outcome).toBe(ErrStopped);
  const { store } = (await start(disk)).server.state;
  const revisions: number[] = [];
  store.readEventsFrom(before.revision + 1, (main) => revisions.push(main) > 0);
  expect(revisions).toEqual(Array(KEYS).fill(before.revision + 1));
});

test("a lease whose committed revocation waits behind a long entry is not reported as alive", async () => {
  const { finish, lease, life } = await halfway(deleteAll);
  const { replica } = life.server;
  void revoke(life, OTHER);
  await until(() => replica.node.commitIndex === replica.appliedIndex + 2, "the revocation is committed");
  expect([LARGE, OTHER].map((id) => lease.renewals.renewAtOnce(id))).toEqual([600, undefined]);
  const responses = Promise.all([lease.renewals.renew(OTHER), lease.timeToLiveHere(OTHER, false)]);
  await finish();
  expect(await responses).toEqual(Array(2).fill({ ok: false, error: ErrLeaseNotFound }));
});

test("a commit of half a revision is rejected", async () => {
  const { life, state } = await halfway(deleteAll);
  life.backend.releaseWithheld();
  expect(() => life.backend.commit()).toThrow("half a revision");
  expect(() => state.store.saveIndex()).toThrow("half a revision");
  life.backend.withholdAfter(state.revision);
});

test("a snapshot replaces half an entry, and is indexed while the old state serves reads", async () => {
  const { before, disk, life, outcome, state } = await halfway(deleteAll);
  const ahead = await start(disk.clone());
  await ahead.propose(Operation.Put, Operation.Put.encode({ key: utf8("new"), lease: OTHER }));
  const { appliedIndex, confState, localId, term } = ahead.server.replica;
  const message = new RaftMessage(MessageType.Snap, localId, 2n);
  message.term = term + 9;
  message.snapshot = new Snapshot(appliedIndex, term, confState, utf8("{}"));
  const view = await ahead.backend.openView();
  const seen: unknown[] = [];
  const prepare = state.prepareRestore.bind(state);
  state.prepareRestore = (log) => {
    setImmediate(() => seen.push(state.revision, life.has("k0")));
    return prepare(log);
  };
  await life.server.replica.receiveSnapshot(message, (await view.exportSnapshot()).chunks);
  await view.close();
  expect(await outcome).toBe(ErrTimeout);
  expect(seen).toEqual([before.revision, true]);
  expect([state.revision, life.has("k9"), life.has("new")]).toEqual([before.revision + 2, false, true]);
  await until(() => life.server.replica.isLeader, "the member leads again");
  expect(await revoke(life, OTHER)).toBeUndefined();
  expect(life.has("new")).toBe(false);
});

test("a lease of 2 s is renewed throughout a delete that takes longer, with the default slices", async () => {
  let deletingMs = 0;
  const clock: Clock = Object.assign(Object.create(NODE_CLOCK), { now: () => NODE_CLOCK.now() + deletingMs });
  const life = await Life.begin(new MemoryDisk(), { clock });
  running.add(life);
  const { backend, server } = life;
  for (let i = 0; i < 30_000; i++)
    server.state.store.applyPut(Object.assign(new PutRequest(), { key: utf8(`k${i}`) }), undefined);
  await life.propose(Operation.LeaseGrant, Operation.LeaseGrant.encode({ ID: OTHER, TTL: 2n }));
  const append = backend.appendRevision.bind(backend);
  backend.appendRevision = (...record) => {
    deletingMs += 0.1;
    append(...record);
  };
  const outcome = deleteAll(life);
  const renewedInSeconds = new Set<number>();
  while (server.state.store.keyCount > 0) {
    expect(await server.services.lease.renewals.renew(OTHER)).toEqual({ ok: true, value: 2 });
    renewedInSeconds.add(Math.floor(deletingMs / 1000));
    await new Promise(setImmediate);
  }
  expect(await outcome).toBeUndefined();
  expect([...renewedInSeconds].slice(0, 3)).toEqual([0, 1, 2]);
});
