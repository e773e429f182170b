// Tests what the strict check of a removal concludes from the reports of the other members.

import { expect, test } from "vitest";
import type { Membership } from "#cluster";
import type { PeerStatus } from "#peer";
import { ErrUnhealthy, type MemberId } from "#proto";
import type { Replica } from "#replica";
import { ManualClock } from "#testing";
import { environmentOf } from "../replica/testkit.js";
import { MaintenanceStatistics } from "./metrics/maintenance-statistics.js";
import { Reconfigure } from "./reconfigure.js";

/** Member 1 receives the request. Each list has the missing links of another voter, from ID 2 on. */
test.each<[string, string[][], MemberId, boolean]>([
  ["itself", [[], []], 1n, true],
  ["itself, if it is the only link between the others", [["3"], ["2"]], 1n, false],
  ["another, if it stays to link the others", [["3"], ["2"], []], 4n, true],
  ["itself, if the others form a quorum despite a broken link", [["3"], ["2"], [], []], 1n, true],
])("a member that is asked to remove %s", async (_, missing, removed, isAllowed) => {
  const list = [[], ...missing].map((_, i) => ({ id: BigInt(i + 1), name: "m", clientUrls: ["url"] }));
  const members = { list: () => list, member: () => undefined } as unknown as Membership;
  const replica = { localId: 1n, links: { activeSince: () => -60_000 }, probeDisk: async () => true };
  const ask = async (id: MemberId) =>
    ({ disconnectedFrom: missing[Number(id) - 2] }) as unknown as PeerStatus;
  const environment = environmentOf(new ManualClock(), { strictReconfigCheck: true });
  const statistics = new MaintenanceStatistics();
  const reconfigure = new Reconfigure(members, replica as unknown as Replica, statistics, ask, environment);
  Object.assign(reconfigure, { change: async () => ({ ok: true }) });
  expect(await reconfigure.remove(removed)).toEqual(
    isAllowed ? { ok: true } : { ok: false, error: ErrUnhealthy },
  );
});
