import { expect, test } from "vitest";
import { ErrNoLeader, type MemberId, NO_MEMBER, type Outcome } from "#proto";
import { Metadata } from "#rpc";
import { ManualClock } from "#testing";
import { ClientMetadata } from "./api/client-metadata.js";
import { Leader } from "./leader.js";

const unused = undefined as never;

/** A member that asks others. They respond when the test says so. */
function asking(requiresLeader = false) {
  const clock = new ManualClock();
  const replica = {
    isStopped: false,
    isLeader: false,
    isCutOff: false,
    leader: 2n,
    get hasLeader() {
      return this.leader !== NO_MEMBER;
    },
  };
  const members = {
    member: (id: MemberId) =>
      id === NO_MEMBER ? undefined : { id, name: "", peerUrls: [`m${id}`], clientUrls: [], isLearner: false },
  };
  const leader = new Leader(replica, members, unused, clock, 7000);
  const call = { cancelled: false, fail: unused, metadata: new Metadata([]) };
  call.metadata.derived = new ClientMetadata({
    get: (name) => (name === "hasleader" ? String(requiresLeader) : undefined),
  });
  const asked: string[] = [];
  const responses: ((outcome: Outcome<string>) => void)[] = [];
  const there = (_ask: unknown, [url]: readonly string[]): Promise<Outcome<string>> => {
    asked.push(url);
    return new Promise((resolve) => responses.push(resolve));
  };
  const outcome = leader.ask(() => expect.fail("this member does not lead"), there, call);
  return {
    ...{ responses, asked, outcome, replica },
    lead: async (id: MemberId, ms = 250) => {
      replica.leader = id;
      leader.onLeadership();
      await new Promise(setImmediate);
      clock.advance(ms);
      await new Promise(setImmediate);
    },
  };
}

test("asks the next leader as soon as there is one, although the last one is silent", async () => {
  const { responses, asked, lead, outcome } = asking();
  await lead(NO_MEMBER);
  expect(asked).toEqual(["m2"]);
  await lead(3n);
  expect(asked).toEqual(["m2", "m3"]);
  responses[0]({ ok: true, value: "late" });
  responses[1]({ ok: true, value: "right" });
  expect(await outcome).toEqual({ ok: true, value: "right" });
});

test("waits for a leader while this member is partitioned, until the request timeout", async () => {
  const [healed, never] = [asking(), asking()];
  for (const { lead, replica } of [healed, never]) {
    replica.isCutOff = true;
    await lead(NO_MEMBER, 6500);
  }
  await healed.lead(3n, 0);
  healed.responses[1]({ ok: true, value: "right" });
  expect(await healed.outcome).toEqual({ ok: true, value: "right" });
  await never.lead(NO_MEMBER, 500);
  await never.lead(NO_MEMBER);
  expect(await never.outcome).toEqual({ ok: false, error: ErrNoLeader });
});

test("fails as soon as this member is partitioned if the client requires a leader", async () => {
  const { lead, outcome, replica } = asking(true);
  replica.isCutOff = true;
  await lead(NO_MEMBER);
  expect(await outcome).toEqual({ ok: false, error: ErrNoLeader });
});
