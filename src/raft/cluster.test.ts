// Runs a Raft cluster under random faults, all drawn from one seed: lost, duplicated and reordered messages,
// crashes at any point of a Ready (which lose what was not fsynced), and partitions, together with snapshots,
// configuration changes, reads and transfers. After every step it checks the guarantees in Figure 3 of the
// paper, and a few more:
//
//   election safety        one leader per term
//   leader append-only     a leader never replaces its entries
//   log matching           same index and term, same log before
//   leader completeness    a leader has all committed entries
//   state machine safety   all members apply the same entries
//   vote                   one vote per term, across crashes
//   commit                 never goes back while a member runs
//   reads                  never older than what was applied before
//
// When the faults end, the cluster must converge and make progress.

import { describe, expect, test } from "vitest";
import { type Random, SeededRandom, utf8, utf8Text } from "#base";
import {
  ConfChangeSingle,
  type ConfChangeTransition,
  type ConfChangeType,
  ConfChangeV2,
  ConfState,
  type Entry,
  EntryType,
  HardState,
  type MemberId,
  MessageType,
  type RaftMessage,
  type Snapshot,
} from "#proto";
import { cases } from "#testing";
import {
  APPEND_THREAD,
  APPLY_THREAD,
  type BootstrapPeer,
  confChangeOf,
  describeMessage,
  MemoryLogStorage,
  type RaftConfig,
  RawNode,
  type Ready,
  Role,
} from "./index.js";

class Violation extends Error {}

/** Facts about the whole cluster that no member may contradict. */
class Checker {
  readonly leaders = new Map<number, MemberId>();
  readonly applied: Entry[] = [];
  private readonly votes = new Map<string, MemberId>();
  private readonly entries = new Map<string, { readonly data: string; readonly previousTerm: number }>();

  leads(id: MemberId, term: number, storage: MemoryLogStorage): void {
    const known = this.leaders.get(term);
    if (known !== undefined && known !== id)
      throw new Violation(`election safety: ${known} and ${id} lead ${term}`);
    if (known === id) return;
    this.leaders.set(term, id);
    for (const entry of this.applied) {
      const own = storage.term(entry.index);
      if (own >= 0 && own !== entry.term)
        throw new Violation(`leader completeness: ${id} lacks ${entry.index}`);
      if (entry.index > storage.lastIndex())
        throw new Violation(`leader completeness: ${id} ends before ${entry.index}`);
    }
  }

  votesFor(id: MemberId, term: number, candidate: MemberId): void {
    const key = `${id}/${term}`;
    const known = this.votes.get(key);
    if (known !== undefined && known !== candidate) throw new Violation(`${id} votes twice in ${term}`);
    this.votes.set(key, candidate);
  }

  applies(id: MemberId, entry: Entry): void {
    const known = this.applied[entry.index - 1];
    if (known === undefined) {
      if (entry.index !== this.applied.length + 1) throw new Violation(`${id} skips to ${entry.index}`);
      this.applied.push(entry);
    } else if (known.term !== entry.term || utf8Text(known.data) !== utf8Text(entry.data)) {
      throw new Violation(`state machine safety: ${id} applies another entry at ${entry.index}`);
    }
  }

  matches(storage: MemoryLogStorage): void {
    const log = storage.entries(storage.firstIndex(), storage.lastIndex() + 1, Number.MAX_SAFE_INTEGER) ?? [];
    for (const entry of log) {
      const key = `${entry.index}/${entry.term}`;
      const previousTerm = storage.term(entry.index - 1);
      const data = utf8Text(entry.data);
      const known = this.entries.get(key);
      if (known === undefined) this.entries.set(key, { data, previousTerm });
      else if (known.data !== data || known.previousTerm !== previousTerm) {
        throw new Violation(`log matching: two logs through ${key}`);
      }
    }
  }
}

/** A member and its disk. The state machine is in memory: it is rebuilt from the snapshot and the log. */
class Member {
  storage = new MemoryLogStorage();
  node!: RawNode;
  isUp = false;
  confState = new ConfState();
  applied = 0;
  commit = 0;
  /** Hard state that is certainly on disk. The commit index alone is written without a sync. */
  synced = new HardState();
  /** Last index of the member in a term in which it led. A leader's log never shrinks. */
  ledTerm = 0;
  ledLast = 0;
  readonly threads: RaftMessage[] = [];

  constructor(readonly id: MemberId) {}
}

interface Options {
  readonly members: number;
  readonly voters: number;
  /** One message in so many is lost. */
  readonly lostOneIn: number;
  /** A crash inside one Ready in so many. */
  readonly crashOneIn: number;
  /** Of 1000 steps, so many are a tick, a new partition, a configuration change. */
  readonly ticks: number;
  readonly partitions: number;
  readonly changes: number;
  readonly raft: Partial<RaftConfig>;
}

class Cluster {
  readonly random: Random;
  readonly checker = new Checker();
  readonly members: Member[] = [];
  private network: RaftMessage[] = [];
  private apart = new Set<MemberId>();
  private readonly reads = new Map<string, number>();
  private proposals = 0;

  constructor(
    seed: number,
    private readonly options: Options,
  ) {
    this.random = new SeededRandom(seed);
    for (let n = 1; n <= options.members; n++) {
      const member = new Member(BigInt(n));
      this.members.push(member);
      this.start(member);
    }
  }

  private start(member: Member): void {
    member.node = new RawNode({
      id: member.id,
      storage: member.storage,
      random: this.random,
      electionTicks: 5,
      stepDownOnRemoval: true,
      applied: member.applied,
      ...this.options.raft,
    });
    member.confState = member.node.confState();
    if (member.storage.lastIndex() === 0 && member.id <= this.options.voters) this.bootstrap(member);
    member.commit = 0;
    member.ledTerm = 0;
    member.isUp = true;
  }

  private bootstrap(member: Member): void {
    const peers: BootstrapPeer[] = [];
    for (let n = 1; n <= this.options.voters; n++) peers.push({ id: BigInt(n), context: utf8(`m${n}`) });
    member.node.bootstrap(peers);
  }

  // --- the driver ---

  private work(member: Member): void {
    while (member.isUp && member.node.hasReady()) {
      const ready = member.node.ready();
      if (this.options.raft.asyncStorageWrites === true) this.handAsync(member, ready);
      else this.handle(member, ready);
      this.observe(member, ready);
    }
  }

  /** Steps 1 to 5 of a Ready. A crash may come between any two of them. */
  private handle(member: Member, ready: Ready): void {
    this.send(ready.messages);
    if (this.mayCrash(member)) return;
    this.persist(member, ready.entries, ready.hardState, ready.snapshot, ready.mustSync);
    if (this.mayCrash(member)) return;
    this.send(ready.messagesAfterPersist);
    if (this.mayCrash(member)) return;
    this.answer(member, ready);
    this.apply(member, ready.committedEntries);
    member.node.advance();
  }

  private handAsync(member: Member, ready: Ready): void {
    for (const m of ready.messages) {
      if (m.to === APPEND_THREAD || m.to === APPLY_THREAD) member.threads.push(m);
      else this.send([m]);
    }
    this.answer(member, ready);
  }

  /** One thread finishes its oldest piece of work. */
  private runThread(member: Member): void {
    const kind = this.random.below(2) === 0 ? APPEND_THREAD : APPLY_THREAD;
    const at = member.threads.findIndex((m) => m.to === kind);
    if (at < 0) return;
    const [work] = member.threads.splice(at, 1);
    if (kind === APPEND_THREAD) {
      const hardState = work.term === 0 ? undefined : new HardState(work.term, work.vote, work.commit);
      this.persist(member, work.entries, hardState, work.snapshot, true);
    } else {
      this.apply(member, work.entries);
    }
    for (const m of work.responses) {
      if (m.to === member.id) member.node.stepOwn(m);
      else this.send([m]);
    }
  }

  private persist(
    member: Member,
    entries: readonly Entry[],
    hardState: HardState | undefined,
    snapshot: Snapshot | undefined,
    sync: boolean,
  ): void {
    if (snapshot !== undefined) {
      member.storage.applySnapshot(snapshot);
      member.applied = snapshot.index;
      member.confState = snapshot.confState;
      this.checkSnapshot(member, snapshot);
    }
    member.storage.append(entries);
    if (hardState !== undefined) member.storage.setHardState(hardState);
    if (sync) member.synced = member.storage.initialState().hardState;
    this.checker.matches(member.storage);
  }

  private checkSnapshot(member: Member, snapshot: Snapshot): void {
    if (utf8Text(snapshot.data) === this.stateAt(snapshot.index)) return;
    throw new Violation(`state machine safety: ${member.id} installs another state at ${snapshot.index}`);
  }

  private stateAt(index: number): string {
    return this.checker.applied
      .slice(0, index)
      .map((entry) => entry.term)
      .join(",");
  }

  private apply(member: Member, entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index <= member.applied) continue;
      this.checker.applies(member.id, entry);
      member.applied = entry.index;
      if (entry.type === EntryType.Normal) continue;
      const change = confChangeOf(entry);
      if (change !== undefined) member.confState = member.node.applyConfChange(change);
    }
  }

  private answer(member: Member, ready: Ready): void {
    for (const read of ready.readStates) {
      const key = utf8Text(read.context);
      const least = this.reads.get(key) ?? 0;
      if (read.index < least) throw new Violation(`stale read at ${member.id}: ${read.index} < ${least}`);
    }
  }

  private observe(member: Member, ready: Ready): void {
    if (!member.isUp) return;
    const status = member.node.basicStatus();
    if (status.commit < member.commit) throw new Violation(`${member.id} takes back its commit index`);
    member.commit = status.commit;
    if (status.role !== Role.Leader) return;
    if (member.ledTerm === status.term && status.lastIndex < member.ledLast) {
      throw new Violation(`leader append-only: ${member.id} removes entries`);
    }
    member.ledTerm = status.term;
    member.ledLast = status.lastIndex;
    if (ready.softState?.role === Role.Leader && this.options.raft.asyncStorageWrites !== true) {
      this.checker.leads(member.id, status.term, member.storage);
    } else {
      const known = this.checker.leaders.get(status.term) ?? member.id;
      if (known !== member.id) throw new Violation(`election safety: two leaders of ${status.term}`);
      this.checker.leaders.set(status.term, member.id);
    }
  }

  private mayCrash(member: Member): boolean {
    if (this.quiet || this.random.below(this.options.crashOneIn) > 0) return false;
    this.crash(member);
    return true;
  }

  /** Loses what was written without a sync: a commit index alone. */
  private crash(member: Member): void {
    member.isUp = false;
    member.threads.length = 0;
    if (this.random.below(2) === 0) member.storage.setHardState(member.synced);
  }

  private restart(member: Member): void {
    const old = member.storage;
    const storage = new MemoryLogStorage();
    const snapshot = old.snapshot();
    // The log behind the snapshot; what is before it is compacted by the restart.
    if (snapshot !== undefined) storage.applySnapshot(snapshot);
    const from = Math.max(old.firstIndex(), storage.firstIndex());
    storage.append(old.entries(from, old.lastIndex() + 1, Number.MAX_SAFE_INTEGER) ?? []);
    const { hardState } = old.initialState();
    const commit = Math.max(hardState.commit, snapshot?.index ?? 0);
    storage.setHardState(new HardState(hardState.term, hardState.vote, commit));
    member.storage = storage;
    member.applied = snapshot?.index ?? 0;
    this.start(member);
  }

  // --- the network ---

  private quiet = false;

  private send(messages: readonly RaftMessage[]): void {
    for (const m of messages) {
      if (m.type === MessageType.VoteResp && !m.reject) this.checker.votesFor(m.from, m.term, m.to);
      this.network.push(m);
    }
  }

  private deliverOne(): void {
    if (this.network.length === 0) return;
    const at = this.quiet ? 0 : this.random.below(Math.min(this.network.length, 20));
    const m = this.network[at];
    if (!this.quiet && this.isDelayed(m, at)) return;
    const repeats = !this.quiet && this.random.below(20) === 0;
    if (!repeats) this.network.splice(at, 1);
    const to = this.member(m.to);
    const isLost = !this.quiet && (this.random.below(this.options.lostOneIn) === 0 || this.isCut(m));
    const arrives = to?.isUp === true && !isLost;
    if (m.type === MessageType.Snap && !repeats) this.reportSnapshot(m, arrives);
    if (!arrives) return this.reportLost(m);
    to.node.step(m);
    this.work(to);
  }

  /** Holds a message back for long, preferably one that cannot cross the partition. */
  private isDelayed(m: RaftMessage, at: number): boolean {
    if (this.random.below(this.isCut(m) ? 3 : 40) > 0 || this.network.length > 100) return false;
    this.network.splice(at, 1);
    this.network.push(m);
    return true;
  }

  /** Members on different sides of the partition receive nothing from each other. */
  private isCut(m: RaftMessage): boolean {
    return this.apart.has(m.to) !== this.apart.has(m.from);
  }

  private reportSnapshot(m: RaftMessage, arrived: boolean): void {
    const from = this.member(m.from);
    if (from?.isUp === true) from.node.reportSnapshot(m.to, arrived);
  }

  private reportLost(m: RaftMessage): void {
    const from = this.member(m.from);
    if (from?.isUp === true && this.random.below(3) === 0) from.node.reportUnreachable(m.to);
  }

  private member(id: MemberId): Member | undefined {
    return this.members[Number(id) - 1];
  }

  // --- trouble ---

  step(): void {
    const member = this.members[this.random.below(this.members.length)];
    if (!member.isUp) {
      if (this.random.below(10) === 0) this.restart(member);
      return;
    }
    let dice = this.random.below(1000);
    const chance = (perMille: number): boolean => {
      dice -= perMille;
      return dice < 0;
    };
    if (chance(this.options.ticks)) member.node.tick();
    else if (chance(this.options.partitions)) this.repartition();
    else if (chance(this.options.changes)) this.change(member);
    else if (chance(60)) this.propose(member);
    else if (chance(80)) this.read(member);
    else if (chance(15)) this.compact(member);
    else if (chance(5)) this.rarely(member);
    else this.deliverOne();
    if (this.options.raft.asyncStorageWrites === true && member.isUp) this.runThread(member);
    this.work(member);
  }

  private rarely(member: Member): void {
    const what = this.random.below(4);
    if (what === 0) this.crash(member);
    else if (what === 1) member.node.forgetLeader();
    else if (what === 2) member.node.transferLeader(BigInt(1 + this.random.below(this.members.length)));
  }

  private propose(member: Member): void {
    const datas: Uint8Array[] = [];
    for (let n = this.random.below(4); n >= 0; n--) datas.push(utf8(`p${++this.proposals}`));
    member.node.propose(datas);
  }

  private read(member: Member): void {
    const key = `r${this.reads.size}`;
    this.reads.set(key, this.checker.applied.length);
    member.node.readIndex(utf8(key));
  }

  private change(member: Member): void {
    if (member.node.confState().votersOutgoing.length > 0 && this.random.below(2) === 0) {
      member.node.proposeConfChange(undefined);
      return;
    }
    const steps: ConfChangeSingle[] = [];
    for (let n = this.random.below(4); n >= 0; n--) {
      const type = [0, 0, 1, 3][this.random.below(4)] as ConfChangeType;
      steps.push(new ConfChangeSingle(type, BigInt(1 + this.random.below(this.members.length))));
    }
    const transition = this.random.below(3) as ConfChangeTransition;
    member.node.proposeConfChange(new ConfChangeV2(transition, steps));
  }

  private compact(member: Member): void {
    const index = member.applied;
    if (index < member.storage.firstIndex() || index > member.storage.lastIndex()) return;
    member.storage.createSnapshot(index, member.confState, utf8(this.stateAt(index)));
    const keep = this.random.below(10);
    if (index - keep > 0) member.storage.compact(index - keep);
  }

  private repartition(): void {
    this.apart = new Set();
    for (const { id } of this.members) if (this.random.below(5) < 2) this.apart.add(id);
  }

  // --- peace ---

  /** Ends all faults: every member is up and every message arrives. The cluster must agree within this many rounds. */
  heal(rounds: number): boolean {
    this.quiet = true;
    this.apart.clear();
    for (const member of this.members) if (!member.isUp) this.restart(member);
    let proposed = 0;
    for (let round = 0; round < rounds; round++) {
      for (const member of this.members) {
        member.node.tick();
        for (let n = 0; n < 8; n++) {
          if (this.options.raft.asyncStorageWrites === true) this.runThread(member);
          this.work(member);
        }
      }
      for (let n = this.network.length; n > 0; n--) this.deliverOne();
      const leader = this.members.find((member) => member.node.isLeader);
      if (leader === undefined) continue;
      if (proposed === 0 && round > 50) proposed = this.proposeMarker(leader);
      // A member gets snapshots only from configurations that contain it.
      if (round % 10 === 0) this.compact(leader);
      if (proposed > 0 && this.agree(proposed)) return true;
    }
    return false;
  }

  private proposeMarker(leader: Member): number {
    leader.node.propose([utf8("marker")]);
    return leader.node.basicStatus().lastIndex;
  }

  private agree(index: number): boolean {
    const leader = this.members.find((member) => member.node.isLeader);
    if (leader === undefined) return false;
    const { voters, learners } = leader.node.confState();
    return [...voters, ...learners].every((id) => (this.member(id)?.applied ?? 0) >= index);
  }

  /**
   * Detects the one deadlock that etcd's rules allow. A leader commits its own removal or demotion, and stops before the
   * others learn of it. They still need its vote, and do not get it because its log is longer. (In the paper a
   * configuration is in force once it is in the log, here once it is applied.)
   */
  isOrphaned(): boolean {
    return this.members.some(({ id, node }) => {
      const { voters } = node.confState();
      if (voters.length === 0 || voters.includes(id)) return false;
      const commit = node.basicStatus().commit;
      return voters.some((voter) => (this.member(voter)?.node.basicStatus().commit ?? 0) < commit);
    });
  }

  describe(): string {
    const members = this.members.map(
      (member) => `${member.isUp ? "up  " : "down"} ${member.node.describe()}`,
    );
    return [...members, ...this.network.slice(-10).map(describeMessage)].join("\n");
  }
}

/** Of three seeds one mixes all faults, one has short leaderships, and one frequent configuration changes. */
function optionsOf(seed: number): Options {
  const random = new SeededRandom(seed * 7919);
  const flag = () => random.below(2) === 0;
  const shortcuts = {
    followerConfirmsReads: seed % 2 === 0,
    earlyCommit: seed % 2 === 0,
    readWitnesses: seed % 2 === 0,
  };
  if (seed % 3 !== 0) {
    const isStorm = seed % 3 === 1;
    const voters = [3, 3, 5][random.below(3)];
    return {
      members: isStorm ? voters : 5,
      voters,
      lostOneIn: 20,
      crashOneIn: 300,
      ticks: 100 + random.below(150),
      partitions: 5 + random.below(20),
      changes: isStorm ? 0 : 60,
      raft: { preVote: false, checkQuorum: false, messageBytesMax: random.below(40), ...shortcuts },
    };
  }
  return {
    members: 5,
    voters: [1, 2, 3, 3, 3, 4, 5, 5][random.below(8)],
    lostOneIn: [4, 15, 50][random.below(3)],
    crashOneIn: [20, 100, 500][random.below(3)],
    ticks: [60, 120, 240][random.below(3)],
    partitions: [0, 1, 3, 8][random.below(4)],
    changes: [0, 5, 30][random.below(3)],
    raft: {
      preVote: flag(),
      checkQuorum: flag(),
      ...[{}, { asyncStorageWrites: true }, { asyncStorageWrites: true, runAheadOfStorage: true }][
        random.below(3)
      ],
      inflightMessagesMax: 1 + random.below(8),
      messageBytesMax: 20 + random.below(100),
      applyingBytesMax: 40 + random.below(200),
      ...shortcuts,
    },
  };
}

function run(seed: number, steps: number, options = optionsOf(seed)): Cluster {
  const cluster = new Cluster(seed, options);
  for (let i = 0; i < steps; i++) cluster.step();
  return cluster;
}

const STEPS = 5000;
const SEEDS = Number(process.env["RAFT_SEEDS"] ?? cases(10));
const SHOW = process.env["RAFT_SHOW"] === "1";
const FIRST_SEED = Number(process.env["RAFT_SEED"] ?? 1);

describe("a cluster under random faults", () => {
  test(`stays safe and recovers (${SEEDS} seeds from ${FIRST_SEED})`, () => {
    let applied = 0;
    let terms = 0;
    let orphaned = 0;
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      try {
        const cluster = run(seed, STEPS);
        applied += cluster.checker.applied.length;
        terms += cluster.checker.leaders.size;
        if (cluster.heal(3000)) continue;
        if (!cluster.isOrphaned()) throw new Violation(`no agreement\n${cluster.describe()}`);
        orphaned++;
      } catch (error) {
        throw new Error(`RAFT_SEED=${seed} RAFT_SEEDS=1 npx vitest run src/raft/cluster.test.ts`, {
          cause: error,
        });
      }
    }
    // Without any applied entries the test would prove nothing.
    if (SHOW)
      console.log(`${applied / SEEDS} entries and ${terms / SEEDS} leaders a seed, ${orphaned} orphaned`);
    expect(orphaned).toBeLessThanOrEqual(SEEDS / 20);
    expect(applied / SEEDS).toBeGreaterThan(15);
  });

  test("is deterministic for one seed", () => {
    expect(run(3, 800).describe()).toBe(run(3, 800).describe());
  });
});
