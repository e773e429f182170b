import { describe, expect, test } from "vitest";
import { SeededRandom } from "#base";
import { ConfState, HardState, type MemberId, MessageType, RaftMessage } from "#proto";
import { MemoryLogStorage, RawNode, Role } from "#raft";
import { NOTICE_MS, Succession } from "./succession.js";

const LEADER = 3n;

/** A follower of member 3 in a cluster of three. */
function follower(id: MemberId) {
  const storage = new MemoryLogStorage();
  storage.setConfState(new ConfState([1n, 2n, 3n]));
  storage.setHardState(new HardState(5, 0n, 0));
  const node = new RawNode({
    id,
    storage,
    electionTicks: 10,
    heartbeatTicks: 1,
    random: new SeededRandom(1),
  });
  const heartbeat = new RaftMessage(MessageType.Heartbeat);
  [heartbeat.from, heartbeat.to, heartbeat.term] = [LEADER, id, 5];
  node.step(heartbeat);
  const succession = new Succession({ node, report: (tell) => tell(node) }, id, 1000);
  const asksForVotes = () => node.basicStatus().role === Role.PreCandidate;
  return { node, succession, asksForVotes };
}

test("after a cold start each voter campaigns in turn, and retries during its turn", () => {
  const { node, succession, asksForVotes } = follower(1n);
  node.forgetLeader();
  succession.scheduleCampaign(1, 0);
  const asked = [400, 500, 600, 900, 1000].map((nowMs) => {
    succession.onTick(nowMs);
    const requests = node.ready()?.messages.filter(({ type }) => type === MessageType.PreVote) ?? [];
    node.advance();
    return requests.length;
  });
  expect([asksForVotes(), asked]).toEqual([true, [0, 2, 2, 2, 0]]);
});

describe("after the leader's process has exited", () => {
  test("the voters stand for election one after another", () => {
    const [first, second] = [follower(1n), follower(2n)];
    for (const { succession } of [first, second]) {
      succession.onGone(LEADER, 0);
      succession.onTick(100);
    }
    expect([first.asksForVotes(), second.asksForVotes()]).toEqual([true, false]);
    second.succession.onTick(600);
    expect(second.asksForVotes()).toBe(true);
  });

  test("a member that already has a new leader does not campaign", () => {
    const { node, succession, asksForVotes } = follower(1n);
    succession.onGone(LEADER, 0);
    const heartbeat = new RaftMessage(MessageType.Heartbeat);
    [heartbeat.from, heartbeat.to, heartbeat.term] = [2n, 1n, 6];
    node.step(heartbeat);
    succession.onTick(1000);
    expect(asksForVotes()).toBe(false);
    expect(node.leader).toBe(2n);
  });

  test("the exit of another follower changes nothing", () => {
    const { node, succession, asksForVotes } = follower(1n);
    succession.onGone(2n, 0);
    succession.onTick(1000);
    expect(asksForVotes()).toBe(false);
    expect(node.leader).toBe(LEADER);
  });

  test("the first voter waits a moment, so that the others notice the exit too", () => {
    const { succession, asksForVotes } = follower(1n);
    succession.onGone(LEADER, 0);
    succession.onTick(NOTICE_MS - 1);
    expect(asksForVotes()).toBe(false);
    succession.onTick(NOTICE_MS);
    expect(asksForVotes()).toBe(true);
  });

  test.each([
    ["the same leader is heard again", MessageType.Heartbeat, LEADER, 5],
    ["another member has asked for its vote", MessageType.Vote, 2n, 6],
  ])("a member gives up its turn if %s", (_, type, from, term) => {
    const { node, succession, asksForVotes } = follower(1n);
    succession.onGone(LEADER, 0);
    node.step(Object.assign(new RaftMessage(type, 1n, from), { term }));
    succession.onTick(100);
    expect(asksForVotes()).toBe(false);
  });
});
