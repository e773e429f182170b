// Tests with which request a member publishes its name: etcd 3.4 panics on the v3 request, and etcd 3.7 skips
// the v2 one. It also tests the warning of a member that does not get ready.

import { expect, test, vi } from "vitest";
import { SILENT } from "#base";
import { Membership } from "#cluster";
import { type EntryOutcome, ErrTimeout, type LogOperation, Operation, V2_REQUEST } from "#proto";
import type { ReadWaiter, Replica, Waiter } from "#replica";
import { ManualClock, turns } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import { Readiness } from "./readiness.js";

const [V2, V3] = [V2_REQUEST, Operation.ClusterMemberAttrSet.field];

/** Starts a member beside one other. @param otherVersion undefined for a member that does not respond */
async function start(clusterVersion: string, otherVersion: string | undefined) {
  const members = new Membership(undefined as never);
  members.version = clusterVersion;
  members.list = () => [{ id: 2n, name: "", peerUrls: ["http://m2"], clientUrls: [], isLearner: false }];
  const proposed: number[] = [];
  const replica = {
    localId: 1n,
    hasLeader: true,
    origin: {},
    whenDurable: () => undefined,
    read: (waiter: ReadWaiter) => waiter.onReady(0),
    propose: ({ field }: LogOperation, _body: Uint8Array, waiter: Waiter) => {
      proposed.push(field);
      waiter.onApplied({} as EntryOutcome);
    },
  } as unknown as Replica;
  const version = async () =>
    otherVersion === undefined
      ? ({ ok: false, error: ErrTimeout } as const)
      : ({ ok: true, value: { etcdserver: otherVersion, etcdcluster: clusterVersion } } as const);
  const votingRight = { onConfirmed: () => {} };
  const corruptionCheck = { checkAtStart: async () => {} };
  const task = new Readiness(
    members,
    replica,
    { version },
    votingRight,
    corruptionCheck,
    environmentOf(new ManualClock()),
  );
  await task.wait();
  return { task, members, proposed };
}

test.each([
  ["", "3.7.4", V3],
  ["3.0.0", "3.7.4", V3],
  ["3.0.0", "3.5.16", V3],
  ["3.0.0", undefined, V3],
  ["", "3.4.23", V2],
  ["3.0.0", "3.4.23", V2],
  ["3.4.0", undefined, V2],
  ["3.5.0", undefined, V3],
])(
  "at cluster version '%s', beside a member of version %s, a member publishes with the matching request",
  async (cluster, other, field) => {
    expect((await start(cluster, other)).proposed).toEqual([field]);
  },
);

test("publishes again by the v3 request, once, when the members of etcd 3.4 are gone", async () => {
  const { task, members, proposed } = await start("3.4.0", "3.4.23");
  for (const version of ["3.4.0", "3.7.0", "3.7.0"]) {
    members.version = version;
    task.onTick();
    await turns();
  }
  expect(proposed).toEqual([V2, V3]);
});

test("a starting member that has a leader warns for as long as it applies nothing", () => {
  const [clock, warn] = [new ManualClock(), vi.fn()];
  const replica = { hasLeader: true, appliedIndex: 0, read: () => {} };
  const unused = undefined as never;
  const environment = environmentOf(clock, {}, { logger: { ...SILENT, warn } });
  const task = new Readiness(unused, replica as unknown as Replica, unused, unused, unused, environment);
  void task.wait();
  const warningsAfter = (ms: number): number => {
    clock.advance(ms);
    task.onTick();
    return warn.mock.calls.length;
  };
  expect([9000, 1000, 9000, 1000].map(warningsAfter)).toEqual([0, 1, 1, 2]);
  replica.appliedIndex++;
  expect(warningsAfter(10_000)).toBe(2);
});
