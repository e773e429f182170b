// The simulated operator of the cluster. It compacts, adds and removes members, transfers leadership, and
// frees space when the quota is reached. It changes members through etcd's API, which rejects changes that
// would risk the quorum, and switches a machine off only after its removal is confirmed.

import type { SeededRandom } from "#base";
import type { Member as ClusterMember } from "#cluster";
import type { MemberId } from "#proto";
import type { Caller } from "./caller.js";
import type { SimCluster } from "./cluster.js";
import { EventKind } from "./event-queue.js";
import type { Op, OperationRecord, ReconfigureOp } from "./history.js";
import type { Host } from "./host.js";
import { JointChanges } from "./joint-changes.js";
import type { Knowledge } from "./knowledge.js";
import { around, type Plan, pick } from "./plan.js";
import { KEY_PREFIX, KEYS_END, Workload } from "./workload.js";
import type { World } from "./world.js";

/** Client number of the operator in the history. */
export const OPERATOR = 1000;
const CALL_TIMEOUT_MS = 15_000;
const VOTERS_MAX = 5;

export class Operator {
  readonly joint: JointChanges;
  private readonly random;
  private readonly workload: Workload;
  /** Machines whose removal was requested. */
  private readonly removing = new Set<Host>();
  private isChanging = false;
  private isSettling = false;
  private isMakingRoom = false;

  constructor(
    private readonly world: World,
    private readonly plan: Plan,
    private readonly cluster: SimCluster,
    private readonly caller: Caller,
    private readonly knowledge: Knowledge,
  ) {
    this.random = world.fork("operator");
    this.workload = new Workload(OPERATOR, plan, this.random, knowledge);
    this.joint = new JointChanges(world, cluster);
  }

  start(): void {
    if (this.plan.isOperatorIdle) return;
    if (this.plan.compactionEveryMs > 0) this.later(this.plan.compactionEveryMs, () => this.compact());
    if (this.plan.quotaBytes > 0) this.later(3000, () => this.watchSpace());
    this.later(1000, () => this.replaceRejected());
  }

  /** Liveness phase: begins nothing new, completes what was begun, and still frees space. */
  settle(): void {
    this.isSettling = true;
    if (this.plan.autoJoin === undefined) this.completeChanges();
  }

  // -- compaction and space ---------------------------------------------------------------------------------

  private compact(): void {
    if (this.isSettling) return;
    this.later(around(this.random, this.plan.compactionEveryMs), () => this.compact());
    const { knowledge, random } = this;
    const revision = knowledge.revision - random.below(20);
    const host = this.anyone();
    if (revision < 1 || host === undefined) return;
    knowledge.compacted = Math.max(knowledge.compacted, revision);
    this.caller.call(
      OPERATOR,
      host,
      { type: "compact", revision, physical: random.below(2) === 0 },
      CALL_TIMEOUT_MS,
      () => {},
    );
  }

  private watchSpace(): void {
    this.later(2000, () => this.watchSpace());
    const isFull = this.cluster.serving.some((host) => host.life?.server?.state.alarms.noSpace === true);
    if (!isFull || this.isMakingRoom) return;
    this.isMakingRoom = true;
    this.makeRoom().finally(() => {
      this.isMakingRoom = false;
    });
  }

  /** Frees space as the manual says: delete, compact, defragment every member, then deactivate the alarms. */
  private async makeRoom(): Promise<void> {
    await this.ask({ type: "delete", key: KEY_PREFIX, rangeEnd: KEYS_END, prevKv: false });
    const seen = await this.ask({ type: "range", ...ALL_KEYS });
    if (seen?.outcome.kind !== "ok" || seen.outcome.result.type !== "range") return;
    const { revision } = seen.outcome.result;
    this.knowledge.compacted = Math.max(this.knowledge.compacted, revision);
    await this.ask({ type: "compact", revision, physical: true });
    for (const host of this.cluster.serving) await this.askHost(host, { type: "defragment" });
    const alarms = await this.ask({ type: "alarm", action: "get", memberId: 0n });
    if (alarms?.outcome.kind !== "ok" || alarms.outcome.result.type !== "alarm") return;
    for (const text of alarms.outcome.result.alarms)
      await this.ask({ type: "alarm", action: "deactivate", memberId: BigInt(text.split(":")[0]) });
  }

  // -- membership and leadership ----------------------------------------------------------------------------

  transferLeader(): void {
    const leader = this.cluster.leader;
    const node = leader?.server?.replica.node;
    if (leader === undefined || node === undefined) return;
    const others = node.confState().voters.filter((id) => id !== leader.memberId);
    if (others.length === 0) return;
    const target = pick(this.random, others);
    this.world.say(() => `operator hands leadership to m${this.cluster.byId(target)?.place}`);
    void leader.server?.tasks.transferLeadership.transfer(target);
  }

  /**
   * Begins one membership change, unless one is in progress. The member that receives it rejects it if it
   * would risk the quorum (`--strict-reconfig-check`). Removing one of two voters is left out, although etcd
   * allows it: if the other one crashes before it learns that the change is committed, it waits forever for
   * the removed one, in etcd too.
   */
  reconfigure(): void {
    const leader = this.cluster.leader;
    if (this.isChanging || this.isSettling || leader?.server === undefined) return;
    const { voters, learners } = leader.server.replica.node.confState();
    this.isChanging = true;
    this.startAdded();
    const learner = learners.find((id) => !this.joint.has(id));
    const work =
      learner !== undefined
        ? this.change("promote", learner)
        : voters.length >= VOTERS_MAX || (voters.length > 2 && this.random.below(2) === 0)
          ? this.remove(pick(this.random, voters))
          : this.grow();
    work.finally(() => {
      this.isChanging = false;
    });
  }

  /** Changes several voters at once. @returns what was proposed, undefined if nothing was */
  reconfigureJointly(random: SeededRandom, isHasty: boolean): string | undefined {
    return this.isSettling ? undefined : this.joint.begin(random, isHasty);
  }

  /** Follows the remedy for a member that has lost its data: removes it and adds another one. */
  private replaceRejected(): void {
    this.later(1000, () => this.replaceRejected());
    const configuration = this.cluster.leader?.server?.replica.node.configuration;
    const host = this.cluster.hosts.find(
      ({ isRejected, memberId }) => isRejected && configuration?.has(memberId),
    );
    if (host === undefined || this.isChanging || this.isSettling) return;
    this.isChanging = true;
    this.change("remove", host.memberId)
      .then(() => this.grow())
      .finally(() => {
        this.isChanging = false;
      });
  }

  private async grow(): Promise<void> {
    await this.change("addLearner", 0n);
    for (const id of this.startAdded()) {
      await this.world.sleep(1000 + around(this.random, 3000), EventKind.Operator);
      await this.change("promote", id);
    }
  }

  /** Starts the machines of members that have none yet, because the response to their addition was lost. */
  private startAdded(): MemberId[] {
    const members: readonly ClusterMember[] = this.cluster.leader?.server?.state.members.list() ?? [];
    const added = members.filter(({ id }) => this.cluster.byId(id) === undefined).map(({ id }) => id);
    for (const id of added) this.cluster.grow(id).start();
    return added;
  }

  private async remove(id: MemberId): Promise<void> {
    const host = this.cluster.byId(id);
    if (host === undefined) return;
    this.removing.add(host);
    const record = await this.change("remove", id);
    if (record?.outcome.kind !== "ok") return;
    await this.world.sleep(around(this.random, 1500), EventKind.Operator);
    host.retire();
  }

  /** Completes changes whose response was lost: starts added members, and switches removed ones off. */
  private completeChanges(): void {
    this.startAdded();
    const configuration = this.cluster.leader?.server?.replica.node.configuration;
    for (const host of this.removing) {
      if (configuration === undefined || configuration.has(host.memberId)) continue;
      this.removing.delete(host);
      host.retire();
    }
    this.later(1000, () => this.completeChanges());
  }

  /** @param memberId 0 for a member that is to be added */
  private change(action: ReconfigureOp["action"], memberId: MemberId): Promise<OperationRecord | undefined> {
    const peerUrl = action === "addLearner" ? this.cluster.nextPeerUrl : "";
    // Learners reject the request.
    const voters = this.cluster.leader?.server?.replica.node.configuration.voters;
    const hosts = this.cluster.serving.filter((host) => voters?.has(host.memberId));
    if (hosts.length === 0) return Promise.resolve(undefined);
    return this.askHost(pick(this.random, hosts), { type: "reconfigure", action, memberId, peerUrl });
  }

  // -- calls ------------------------------------------------------------------------------------------------

  read(host: Host): Promise<OperationRecord> {
    return this.askHost(host, { type: "range", ...ALL_KEYS });
  }

  write(host: Host): Promise<OperationRecord> {
    return this.askHost(host, this.workload.put());
  }

  private ask(op: Op): Promise<OperationRecord | undefined> {
    const host = this.anyone();
    return host === undefined ? Promise.resolve(undefined) : this.askHost(host, op);
  }

  private askHost(host: Host, op: Op): Promise<OperationRecord> {
    return new Promise((resolve) => this.caller.call(OPERATOR, host, op, CALL_TIMEOUT_MS, resolve));
  }

  /** A learner rejects the operator's requests. */
  private anyone(): Host | undefined {
    const voters = this.cluster.serving.filter(({ life }) => life?.server?.replica.isLearner === false);
    return voters.length === 0 ? undefined : pick(this.random, voters);
  }

  private later(ms: number, run: () => void): void {
    this.world.after(ms, EventKind.Operator, run);
  }
}

const ALL_KEYS = {
  key: KEY_PREFIX,
  rangeEnd: KEYS_END,
  limit: 0,
  revision: 0,
  sortOrder: 0,
  sortTarget: 0,
  serializable: false,
  keysOnly: false,
  countOnly: true,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};
