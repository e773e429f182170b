import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { ConfState, MessageType, NO_MEMBER, RaftMessage, Snapshot, withStandbyMark } from "#proto";
import { MemoryLogStorage, RawNode } from "./index.js";
import { follower, PlayedNode } from "./testkit.js";

const ELECTION_TICKS = 10;
const LEADER = 1n;

function learner(id: bigint): { node: RawNode; hear(): void; wait(ticks: number): void } {
  const storage = new MemoryLogStorage();
  storage.applySnapshot(new Snapshot(1, 1, new ConfState([LEADER], [id])));
  const node = new RawNode({ id, storage, random: new SeededRandom(1), electionTicks: ELECTION_TICKS });
  const heartbeat = (): RaftMessage =>
    Object.assign(new RaftMessage(MessageType.Heartbeat, id, LEADER), { term: 1 });
  return {
    node,
    hear: () => void node.step(heartbeat()),
    wait: (ticks) => {
      for (let tick = 0; tick < ticks; tick++) node.tick();
    },
  };
}

test("a standby forgets a leader that has been silent for two election timeouts, until it hears from one", () => {
  const { node, hear, wait } = learner(withStandbyMark(2n));
  hear();
  wait(2 * ELECTION_TICKS - 1);
  expect([node.leader, node.isCutOff]).toEqual([LEADER, false]);
  wait(1);
  expect([node.leader, node.isCutOff, node.term]).toEqual([NO_MEMBER, true, 1]);
  hear();
  expect([node.leader, node.isCutOff]).toEqual([LEADER, false]);
});

test("a plain learner remembers a silent leader, as in etcd", () => {
  const { node, hear, wait } = learner(2n);
  hear();
  wait(10 * ELECTION_TICKS);
  expect([node.leader, node.isCutOff]).toEqual([LEADER, false]);
});

test("a follower is in touch until its leader has been silent for half an election timeout", () => {
  const member = follower();
  const after = (ticks: number): boolean => {
    member.tick(ticks);
    return member.node.isInTouch;
  };
  expect([new PlayedNode().node.isInTouch, after(4), after(1)]).toEqual([false, true, false]);
});

test("a candidate is cut off after half an election timeout, until a quorum responds, even with rejections", () => {
  const member = new PlayedNode({ confState: new ConfState([1n, 2n, 3n, 4n, 5n]) });
  member.campaign();
  const events = [
    () => member.tick(4),
    () => member.tick(1),
    () => member.receive(2n, MessageType.VoteResp, { reject: true }),
    () => member.receive(3n, MessageType.VoteResp, { reject: true }),
  ];
  const isCutOff = events.map((happen) => {
    happen();
    return member.node.isCutOff;
  });
  expect(isCutOff).toEqual([false, true, true, false]);
});

test("a higher term alone does not end a partition", () => {
  const member = new PlayedNode();
  member.campaign();
  member.tick(5);
  member.receive(2n, MessageType.Vote, { term: 2 });
  expect([member.node.term, member.node.isCutOff]).toEqual([2, true]);
});
