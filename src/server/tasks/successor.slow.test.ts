// Runs `PlaceLeader` and `FullDisk` of every member in a model cluster under writes, from seeds. Each phase
// draws full disks, hung disks and broken links in combination, and keeps them for a minute. Raft is reduced
// to who reaches whom, and whose WAL accepts entries and votes.

import { expect, test } from "vitest";
import { DiskError, SeededRandom } from "#base";
import { hexId } from "#cluster";
import type { PeerStatus } from "#peer";
import { ConfState, type MemberId, NO_MEMBER } from "#proto";
import { REQUEST_TIMEOUT_MS, type Replica, TICK_MS } from "#replica";
import { ManualClock, seeds, turns } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import { FullDisk } from "./full-disk.js";
import { PlaceLeader } from "./place-leader.js";
import { TransferLeadership } from "./transfer-leadership.js";

const PHASES = 6;
const PHASE_MS = 60_000;
/** The members have this long to react to the faults of a phase. */
const SETTLING_MS = 20_000;
const DISKS = ["works", "works", "works", "works", "full WAL", "full database", "hangs"] as const;
const ENOSPC = new DiskError("ENOSPC", "write", "db");

/** One member, which is also the `Replica` of its own tasks. */
class Member {
  disk: (typeof DISKS)[number] = "works";
  /** Its WAL has the entries up to here. */
  match = 0;
  readonly fullDisk: FullDisk;
  private readonly placeLeader: PlaceLeader;
  private readonly transfers: TransferLeadership;
  readonly health = this;
  readonly links = {
    reaches: (id: MemberId) => this.cluster.areLinked(this.localId, id),
    activeSince: (id: MemberId) => (this.links.reaches(id) ? 0 : undefined),
  };

  constructor(
    private readonly cluster: Cluster,
    readonly localId: MemberId,
    private readonly leaderPriority: number,
  ) {
    const environment = environmentOf(cluster.clock, { electionTimeoutMs: 1000, leaderPriority });
    const replica = this as unknown as Replica;
    const ask = async (id: MemberId, probes?: boolean) =>
      this.links.reaches(id) ? cluster.member(id).report(probes) : undefined;
    const members = { list: () => cluster.ids.map((id) => ({ id })) as never };
    const problem = () => (this.disk === "full WAL" ? ENOSPC : undefined);
    const wal = Object.defineProperty({ spaceProblem: undefined }, "spaceProblem", { get: problem });
    this.transfers = new TransferLeadership(replica, environment);
    this.placeLeader = new PlaceLeader(members, () => false, replica, this.transfers, ask, environment);
    this.fullDisk = new FullDisk(replica, wal, this.placeLeader, ask, environment);
  }

  get leader() {
    return this.links.reaches(this.cluster.leader) || this.isLeader ? this.cluster.leader : NO_MEMBER;
  }
  get isLeader() {
    return this.cluster.leader === this.localId;
  }
  get hasLeader() {
    return this.leader !== NO_MEMBER;
  }
  get term() {
    return this.cluster.term;
  }
  get isStuck() {
    return this.cluster.clock.now() - this.cluster.committedAtMs >= REQUEST_TIMEOUT_MS;
  }
  get spaceProblem() {
    return this.disk === "full database" ? ENOSPC : undefined;
  }
  get confState() {
    return new ConfState(this.cluster.ids);
  }
  /** The backlog of such a disk fills up, and the leader then accepts no proposals. */
  get stopsLeader() {
    return this.disk === "hangs" || this.disk === "full database";
  }
  get node() {
    const { cluster } = this;
    return {
      last: { index: cluster.lastIndex },
      commitIndex: cluster.commitIndex,
      durableIndex: this.match,
      confState: () => this.confState,
      status: () => ({ members: cluster.members.map(({ localId, match }) => ({ id: localId, match })) }),
      transferLeader: (to: MemberId) => cluster.transfer(to),
    };
  }
  get driver() {
    const hasStalled = this.disk === "hangs" && this.cluster.commitIndex > this.match;
    const report = (tell: (node: Member["node"]) => void) => tell(this.node);
    return { backlog: { stopsLeader: this.stopsLeader, hasStalled }, report };
  }

  async probeDisk() {
    return this.disk !== "hangs";
  }

  report(probes = false) {
    const others = this.cluster.ids.filter((id) => id !== this.localId);
    return {
      leaderPriority: this.leaderPriority,
      isDiskFull: this.fullDisk.problem !== undefined,
      isDiskHung: probes && this.disk === "hangs",
      disconnectedFrom: others.filter((id) => !this.links.reaches(id)).map(hexId),
    } as unknown as PeerStatus;
  }

  onLeadership() {
    this.transfers.onLeadership();
    this.placeLeader.onLeadership();
  }

  onTick(nowMs: number) {
    this.fullDisk.onTick(nowMs);
    this.placeLeader.onTick(nowMs);
  }
}

class Cluster {
  readonly clock = new ManualClock();
  readonly ids: MemberId[];
  readonly members: Member[];
  leader = 1n;
  term = 1;
  lastIndex = 0;
  commitIndex = 0;
  committedAtMs = 0;
  /** When the transfers of this phase succeeded. */
  transfersMs: number[] = [];
  /** The targets that could not be elected, although the leader had the means to know that. */
  badTargets: MemberId[] = [];
  private faultsAtMs = 0;
  private brokenLinks = new Set<string>();

  constructor(private readonly random: SeededRandom) {
    this.ids = Array.from({ length: 3 + random.below(3) }, (_, i) => BigInt(i + 1));
    this.members = this.ids.map((id) => new Member(this, id, random.below(2)));
  }

  member(id: MemberId) {
    return this.members[Number(id) - 1];
  }

  areLinked(a: MemberId, b: MemberId) {
    return a !== b && b !== NO_MEMBER && !this.brokenLinks.has(a < b ? `${a}-${b}` : `${b}-${a}`);
  }

  /** Returns this member and those that it reaches. */
  around({ localId }: Member) {
    return this.members.filter(
      (other) => other.localId === localId || this.areLinked(localId, other.localId),
    );
  }

  isQuorum(members: Member[]) {
    return 2 * members.length > this.members.length;
  }

  canBeElected(member: Member) {
    return (
      member.disk !== "hangs" && this.isQuorum(this.around(member).filter(({ disk }) => disk !== "hangs"))
    );
  }

  drawFaults() {
    const { ids, random } = this;
    for (const member of this.members) member.disk = DISKS[random.below(DISKS.length)];
    const pairs = ids.flatMap((a) => ids.filter((b) => a < b).map((b) => `${a}-${b}`));
    this.brokenLinks = new Set(pairs.filter(() => random.below(6) === 0));
    this.transfersMs = [];
    this.faultsAtMs = this.clock.now();
    // The writes that fill the leader's backlog.
    this.lastIndex++;
  }

  transfer(to: MemberId) {
    const isElected = this.canBeElected(this.member(to));
    const reached = this.around(this.member(this.leader));
    const isHidden = (member: Member) =>
      member.disk === "hangs" && (!reached.includes(member) || this.clock.now() === this.faultsAtMs);
    if (isElected) this.transfersMs.push(this.clock.now());
    else if (!this.members.some(isHidden)) this.badTargets.push(to);
    this.setLeader(isElected ? to : NO_MEMBER);
  }

  async run(ms: number) {
    for (let left = ms; left > 0; left -= TICK_MS) {
      this.elect();
      if (this.leader !== NO_MEMBER) this.replicate(this.member(this.leader));
      for (const member of this.members) member.onTick(this.clock.now());
      await turns(1);
      this.clock.advance(TICK_MS);
    }
  }

  toString() {
    const disks = this.members.map(({ disk }) => disk).join(", ");
    return `leader ${this.leader}; disks: ${disks}; broken links: ${[...this.brokenLinks].join(", ")}`;
  }

  /** Heartbeats need no disk, so a leader stays for as long as it reaches a quorum. */
  private elect() {
    if (this.leader !== NO_MEMBER && this.isQuorum(this.around(this.member(this.leader)))) return;
    const candidates = this.members.filter((member) => this.canBeElected(member));
    const next =
      candidates.length === 0 ? NO_MEMBER : candidates[this.random.below(candidates.length)].localId;
    if (next !== this.leader) this.setLeader(next);
  }

  private setLeader(id: MemberId) {
    this.leader = id;
    this.term++;
    this.lastIndex++;
    for (const member of this.members) member.onLeadership();
  }

  private replicate(leader: Member) {
    if (!leader.stopsLeader) this.lastIndex++;
    const storing = this.around(leader).filter(({ disk }) => disk !== "hangs");
    for (const member of storing) member.match = this.lastIndex;
    if (!this.isQuorum(storing) || this.commitIndex === this.lastIndex) return;
    this.commitIndex = this.lastIndex;
    this.committedAtMs = this.clock.now();
  }
}

function expectWrites(cluster: Cluster, where: string) {
  const leader = cluster.member(cluster.leader);
  const canTakeOver = (member: Member) => member.disk === "works" && cluster.canBeElected(member);
  if (cluster.around(leader).some(canTakeOver)) expect(leader.isStuck, `writes wait, ${where}`).toBe(false);
}

function expectVerdicts(cluster: Cluster, where: string) {
  const { members } = cluster;
  const reached = cluster.around(cluster.member(cluster.leader));
  for (const full of reached.filter(({ fullDisk }) => fullDisk.problem !== undefined)) {
    const withSpace = members.filter(({ fullDisk }) => fullDisk.problem === undefined);
    const verdict = expect(full.fullDisk.verdict, `member ${full.localId}, ${where}`);
    if (cluster.isQuorum(withSpace.filter((member) => reached.includes(member)))) verdict.toBe("spared");
    if (!cluster.isQuorum(withSpace) && cluster.around(full).length === members.length)
      verdict.toBe("needed");
  }
}

test.each(seeds(1, 40))("seed %i: leadership settles on a voter that can commit writes", async (seed) => {
  const cluster = new Cluster(new SeededRandom(seed));
  await cluster.run(1000);
  for (let phase = 1; phase <= PHASES; phase++) {
    cluster.drawFaults();
    const before = `phase ${phase}, from ${cluster}`;
    await cluster.run(SETTLING_MS);
    const settledAtMs = cluster.clock.now();
    if (cluster.leader !== NO_MEMBER) {
      expectWrites(cluster, `${before}, now leader ${cluster.leader}`);
      expectVerdicts(cluster, `${before}, now leader ${cluster.leader}`);
    }
    await cluster.run(PHASE_MS - SETTLING_MS);
    expect(cluster.badTargets, before).toEqual([]);
    expect(cluster.transfersMs.filter((atMs) => atMs > settledAtMs).length, before).toBeLessThanOrEqual(2);
  }
});
