// Tests what the strict check of a removal or promotion concludes from the reports of the other members.

import { expect, test, vi } from "vitest";
import type { Membership } from "#cluster";
import type { PeerStatus } from "#peer";
import { ErrLearnerNotReady, ErrNotLeader, ErrUnhealthy, type MemberId } from "#proto";
import type { ReadWaiter, Replica } from "#replica";
import { ManualClock } from "#testing";
import { environmentOf } from "../replica/testkit.js";
import { MaintenanceStatistics } from "./metrics/maintenance-statistics.js";
import { Reconfigure } from "./reconfigure.js";

const CURRENT = { commit: 9, last: 9 };
const NODE = { commitIndex: 9, last: { index: 9 } };

/** Member 1 receives the request. Each list has the missing links of another voter, from ID 2 on. */
test.each<[string, string[][], MemberId, boolean]>([
  ["itself", [[], []], 1n, true],
  ["itself, if it is the only link between the others", [["3"], ["2"]], 1n, false],
  ["another, if it stays to link the others", [["3"], ["2"], []], 4n, true],
  ["itself, if the others form a quorum despite a broken link", [["3"], ["2"], [], []], 1n, true],
])("a member that is asked to remove %s", async (_, missing, removed, isAllowed) => {
  const list = [[], ...missing].map((_, i) => ({ id: BigInt(i + 1), name: "m", clientUrls: ["url"] }));
  const members = { list: () => list, member: () => undefined } as unknown as Membership;
  const replica = {
    localId: 1n,
    hasLeader: true,
    node: NODE,
    links: { activeSince: () => -60_000 },
  };
  const ask = async (id: MemberId) =>
    ({ ...CURRENT, disconnectedFrom: missing[Number(id) - 2] }) as unknown as PeerStatus;
  const environment = environmentOf(new ManualClock(), { strictReconfigCheck: true });
  const statistics = new MaintenanceStatistics();
  const reconfigure = new Reconfigure(
    members,
    replica as unknown as Replica,
    {
      statistics,
      askPeerStatus: ask,
      diskCheck: { fault: async () => undefined },
      noSpace: { isKnown: false },
    },
    environment,
  );
  Object.assign(reconfigure, { change: async () => ({ ok: true }) });
  expect(await reconfigure.remove(removed)).toEqual(
    isAllowed ? { ok: true } : { ok: false, error: ErrUnhealthy },
  );
});

/** Member 1 of three voters receives the request, and member 4 is a learner. */
function beside(
  reportOf3: Partial<PeerStatus>,
  disconnected: MemberId | MemberId[],
  hasAlarm = false,
  {
    clock = new ManualClock(),
    isLeader = false,
    hasLeader = true,
    isOneWay = false,
    ownFault = undefined as "full" | undefined,
  } = {},
): Reconfigure {
  const list = [1n, 2n, 3n, 4n].map((id) => ({ id, name: "m", clientUrls: ["url"], isLearner: id === 4n }));
  const members = {
    list: () => list,
    member: (id: MemberId) => list[Number(id) - 1],
  } as unknown as Membership;
  const reaches = (id: MemberId) => ![disconnected].flat().includes(id);
  const links = {
    reaches: (id: MemberId) => isOneWay || reaches(id),
    activeSince: (id: MemberId) => (reaches(id) ? -60_000 : undefined),
  };
  const reportOf = (id: MemberId) => ({ ...CURRENT, ...(id === 3n && reportOf3) }) as PeerStatus;
  const node = {
    ...NODE,
    status: () => ({ members: list.map(({ id }) => ({ id, match: reportOf(id).last })) }),
  };
  const read = (waiter: ReadWaiter): void => {
    Object.assign(replica, { hasLeader: true });
    waiter.onReady(0);
  };
  const replica = {
    localId: 1n,
    hasLeader,
    read,
    isLeader,
    links,
    node,
  } as unknown as Replica;
  const ask = async (id: MemberId) => reportOf(id);
  const environment = environmentOf(clock, { strictReconfigCheck: true });
  const reconfigure = new Reconfigure(
    members,
    replica,
    {
      statistics: new MaintenanceStatistics(),
      askPeerStatus: ask,
      diskCheck: { fault: async () => ownFault },
      noSpace: { isKnown: hasAlarm },
    },
    environment,
  );
  return Object.assign(reconfigure, { change: async () => ({ ok: true }) });
}

test("a member that cannot dial the others removes none of them", async () => {
  expect(await beside({}, [2n, 3n], false, { isOneWay: true }).remove(2n)).toEqual({
    ok: false,
    error: ErrUnhealthy,
  });
});

test("a hung disk counts even if the member that changes is disconnected", async () => {
  expect(await beside({}, 2n).remove(2n)).toEqual({ ok: true });
  expect(await beside({ isDiskHung: true }, 2n).remove(2n)).toEqual({ ok: false, error: ErrUnhealthy });
  expect(await beside({ isDiskHung: true }, 0n).promote(4n)).toEqual({ ok: true });
  expect(await beside({ isDiskHung: true }, 4n).promote(4n)).toEqual({
    ok: false,
    error: ErrLearnerNotReady,
  });
});

test.each([true, false])(
  "a voter that gets no entries counts as down, with isLeader=%s",
  async (isLeader) => {
    const remove = async (id: MemberId, reportOf3: typeof CURRENT, lastAfterASecond = reportOf3.last) => {
      const clock = new ManualClock();
      clock.setTimer(1000, () => Object.assign(reportOf3, { last: lastAfterASecond }));
      const outcome = beside(reportOf3, 0n, false, { clock, isLeader }).remove(id);
      for (let tick = 0; tick < 25; tick++) {
        await new Promise(setImmediate);
        clock.advance(100);
      }
      return (await outcome).ok;
    };
    expect(await remove(2n, { commit: 3, last: 3 })).toBe(false);
    expect(await remove(2n, { commit: 3, last: 3 }, 4)).toBe(true);
    expect(await remove(3n, { commit: 3, last: 3 })).toBe(true);
    // A follower finds that it is the one that is behind.
    if (!isLeader) expect(await remove(2n, { commit: 20, last: 20 })).toBe(false);
  },
);

test.each([true, false])(
  "a member that seems down stays if another is down, with hasLeader=%s at first",
  async (hasLeader) => {
    expect(await beside({}, [2n, 3n], false, { hasLeader }).remove(2n)).toEqual({
      ok: false,
      error: ErrUnhealthy,
    });
    expect(await beside({}, 2n, false, { hasLeader }).remove(2n)).toEqual({ ok: true });
  },
);

test("a learner that is down is not promoted if the quorum would need it", async () => {
  expect(await beside({}, [2n, 4n]).promote(4n)).toEqual({ ok: false, error: ErrLearnerNotReady });
  expect(await beside({}, 2n).promote(4n)).toEqual({ ok: true });
  expect(await beside({}, 4n).promote(4n)).toEqual({ ok: true });
});

test("a leader that was replaced during a pause does not forward a promotion", async () => {
  const list = [1n, 2n].map((id) => ({
    id,
    name: "m",
    peerUrls: [],
    clientUrls: ["url"],
    isLearner: id === 2n,
  }));
  const members = { list: () => list, member: () => list[1] } as unknown as Membership;
  const replica = {
    localId: 1n,
    hasLeader: true,
    isLeader: true,
    node: { status: () => ({ members: list.map(({ id }) => ({ id, match: 9 })) }) },
    read(waiter: ReadWaiter) {
      this.isLeader = false;
      waiter.onReady(0);
    },
    proposeConfChange: () => expect.fail("the promotion was proposed"),
  };
  const reconfigure = new Reconfigure(
    members,
    replica as unknown as Replica,
    {
      statistics: new MaintenanceStatistics(),
      askPeerStatus: async () => undefined,
      diskCheck: { fault: async () => undefined },
      noSpace: { isKnown: false },
    },
    environmentOf(new ManualClock(), { strictReconfigCheck: false }),
  );
  expect(await reconfigure.promote(2n)).toEqual({ ok: false, error: ErrNotLeader });
});

test("a full disk counts as down, unless the quorum already depends on it", async () => {
  expect(await beside({ isDiskFull: true }, 0n).remove(2n)).toEqual({ ok: false, error: ErrUnhealthy });
  expect(await beside({ isDiskFull: true }, 0n).remove(3n)).toEqual({ ok: true });
  expect(await beside({ isDiskFull: true }, 0n, true).remove(2n)).toEqual({ ok: false, error: ErrUnhealthy });
  expect(await beside({ isDiskFull: true }, 0n, true, { ownFault: "full" }).remove(2n)).toEqual({ ok: true });
});

test.each([true, false])(
  "a removal is checked again after another one (still pending: %s)",
  async (isPending) => {
    let list = [1n, 2n, 3n, 4n].map((id) => ({ id, name: "m", clientUrls: ["url"] }));
    const members = { list: () => list, member: () => undefined } as unknown as Membership;
    const node = { ...NODE, hasPendingConfChange: isPending };
    let reads = 0;
    const read = (waiter: ReadWaiter): void => {
      if (++reads > Number(isPending)) {
        list = list.filter(({ id }) => id !== 3n);
        node.hasPendingConfChange = false;
      }
      waiter.onReady(0);
    };
    const proposeConfChange = vi.fn(() => {
      throw new Error("the removal was proposed");
    });
    const links = { activeSince: () => -60_000 };
    const replica = {
      localId: 1n,
      hasLeader: true,
      links,
      node,
      read,
      proposeConfChange,
    };
    const clock = new ManualClock();
    const reconfigure = new Reconfigure(
      members,
      replica as unknown as Replica,
      {
        statistics: new MaintenanceStatistics(),
        askPeerStatus: async (id) => ({ ...CURRENT, isDiskHung: id === 4n }) as PeerStatus,
        diskCheck: { fault: async () => undefined },
        noSpace: { isKnown: false },
      },
      environmentOf(clock, { strictReconfigCheck: true }),
    );
    const ticking = setInterval(() => clock.advance(10), 1);
    const outcome = await reconfigure.remove(2n).finally(() => clearInterval(ticking));
    expect(outcome).toEqual({ ok: false, error: ErrUnhealthy });
  },
);

test("a removal is proposed with the commit index at which it was checked", async () => {
  const list = [1n, 2n, 3n].map((id) => ({ id, name: "m", clientUrls: ["url"] }));
  const proposeConfChange = vi.fn((_type, _id, _context, waiter) => waiter.onFailed(ErrUnhealthy));
  const replica = {
    localId: 1n,
    hasLeader: true,
    links: { activeSince: () => -60_000 },
    node: { hasPendingConfChange: false, commitIndex: 17, last: { index: 17 } },
    read: (waiter: ReadWaiter) => waiter.onReady(0),
    proposeConfChange,
  };
  await new Reconfigure(
    { list: () => list, member: () => undefined } as unknown as Membership,
    replica as unknown as Replica,
    {
      statistics: new MaintenanceStatistics(),
      askPeerStatus: async () => ({ commit: 17, last: 17 }) as PeerStatus,
      diskCheck: { fault: async () => undefined },
      noSpace: { isKnown: false },
    },
    environmentOf(new ManualClock(), { strictReconfigCheck: true }),
  ).remove(2n);
  expect(proposeConfChange.mock.calls[0].at(-1)).toBe(17);
});
