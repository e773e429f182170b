import { expect, test } from "vitest";
import { DiskError } from "#base";
import type { PeerStatus } from "#peer";
import { ConfState, type MemberId } from "#proto";
import type { Replica } from "#replica";
import { ManualClock, turns } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import { FullDisk, type Verdict } from "./full-disk.js";

type Other = "free" | "full" | "down" | "silent" | "go";

/** Member 1, whose WAL is out of space. The other voters have the ids from 2 on. */
class PlayedMember {
  readonly localId = 1n;
  readonly links = { reaches: (id: MemberId): boolean => this.other(id) !== "down" };
  readonly wal: { spaceProblem: unknown } = { spaceProblem: new DiskError("ENOSPC", "write", "wal/0.tmp") };
  readonly transfers: string[] = [];
  confState: ConfState;
  hasLeader = true;
  leader = 2n;
  /** What the other members report about their links. */
  disconnectedFrom: string[] | undefined;
  isLeader = false;
  isLearner = false;
  isOnlyVoter: boolean;
  private readonly task: FullDisk;
  private nowMs = 0;

  constructor(readonly others: Other[]) {
    this.confState = new ConfState([1n, ...others.map((_, i) => BigInt(i + 2))]);
    this.isOnlyVoter = others.length === 0;
    const handOver = async (reason: string) => void this.transfers.push(reason);
    const peerStatus = async (id: MemberId) => {
      const other = this.other(id);
      if (other === "silent") return undefined;
      return other === "go"
        ? "unsupported"
        : ({ isDiskFull: other === "full", disconnectedFrom: this.disconnectedFrom } as PeerStatus);
    };
    const environment = environmentOf(new ManualClock());
    this.task = new FullDisk(this as unknown as Replica, this.wal, { handOver }, peerStatus, environment);
  }

  async afterOneSecond(): Promise<Verdict> {
    this.nowMs += 1000;
    this.task.onTick(this.nowMs);
    await turns();
    return this.task.verdict;
  }

  private other(id: MemberId): Other {
    return this.others[Number(id) - 2];
  }
}

test.each<[Other[], Verdict]>([
  [[], "needed"],
  [["free"], "needed"],
  [["free", "free"], "spared"],
  [["free", "go"], "spared"],
  [["free", "full"], "needed"],
  [["free", "down"], "needed"],
  [["free", "silent"], "needed"],
  [["free", "free", "full"], "needed"],
  [["free", "free", "free", "full"], "spared"],
  [["free", "free", "down", "full"], "needed"],
])("beside %j a member with a full disk is %s", async (others, verdict) => {
  expect(await new PlayedMember(others).afterOneSecond()).toBe(verdict);
});

test.each<Other>(["down", "silent"])(
  "a voter that seems %s counts while the leader is connected to it",
  async (other) => {
    const member = new PlayedMember(["free", other]);
    member.disconnectedFrom = [];
    expect(await member.afterOneSecond()).toBe("spared");
    member.disconnectedFrom = ["3"];
    expect(await member.afterOneSecond()).toBe("needed");
  },
);

test("a follower that gets no response from the leader keeps its verdict", async () => {
  const member = new PlayedMember(["free", "free"]);
  expect(await member.afterOneSecond()).toBe("spared");
  member.others.fill("silent");
  expect(await member.afterOneSecond()).toBe("spared");
});

test("a joint configuration needs both quorums, and none needs a learner", async () => {
  const member = new PlayedMember(["free", "free", "down"]);
  member.confState = Object.assign(new ConfState([1n, 2n, 3n]), { votersOutgoing: [1n, 2n, 4n] });
  expect(await member.afterOneSecond()).toBe("needed");
  member.isLearner = true;
  expect(await member.afterOneSecond()).toBe("spared");
});

test("the verdict follows the other members, and is withdrawn without a leader or with free space", async () => {
  const member = new PlayedMember(["free", "free"]);
  expect(await member.afterOneSecond()).toBe("spared");
  member.others[1] = "full";
  expect(await member.afterOneSecond()).toBe("needed");
  member.hasLeader = false;
  expect(await member.afterOneSecond()).toBe("unknown");
  member.hasLeader = true;
  expect(await member.afterOneSecond()).toBe("needed");
  member.wal.spaceProblem = undefined;
  expect(await member.afterOneSecond()).toBe("unknown");
});

test("a leader hands over, and does not retry at once", async () => {
  const member = new PlayedMember(["full", "free", "free", "free"]);
  member.isLeader = true;
  member.leader = 1n;
  for (let i = 0; i < 5; i++) await member.afterOneSecond();
  expect(member.transfers).toEqual(["full disk"]);
});
