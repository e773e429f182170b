// Makes the simulated cluster change several voters at once, through joint configurations. etcd's API changes
// one member at a time, but Raft can do more, and every member must handle such an entry in its log. Voters
// become learners and voters again without leaving the cluster. A "hasty" change proposes a second one before
// the first is applied.

import type { SeededRandom } from "#base";
import { ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, type MemberId } from "#proto";
import type { Configuration } from "#raft";
import type { RaftDriver } from "#replica";
import type { SimCluster } from "./cluster.js";
import { EventKind } from "./event-queue.js";
import type { World } from "./world.js";

/** Lowest number of voters that a change leaves. */
const VOTERS_MIN = 2;
const NOTHING = new Uint8Array(0);
/** Interval of the check whether a joint configuration must be left. */
const CHECK_INTERVAL_MS = 1000;

export class JointChanges {
  /** Voters that this class turned into learners. */
  private readonly demoted = new Set<MemberId>();
  private isLooking = false;

  constructor(
    private readonly world: World,
    private readonly cluster: SimCluster,
  ) {}

  /** Returns true if this class turned the member into a learner. The operator does not promote it then. */
  has(id: MemberId): boolean {
    return this.demoted.has(id);
  }

  /**
   * Begins a change, or two if in haste. Raft must then ignore the second.
   * @returns what was proposed, or undefined if nothing was
   */
  begin(random: SeededRandom, isHasty: boolean): string | undefined {
    const driver = this.leading;
    if (driver === undefined) return undefined;
    const texts: string[] = [];
    for (let left = isHasty ? 2 : 1; left > 0; left--) {
      const steps = this.draw(driver, random);
      if (steps.length === 0) break;
      const isExplicit = random.below(2) === 0;
      const { JointExplicit, JointImplicit } = ConfChangeTransition;
      const change = new ConfChangeV2(isExplicit ? JointExplicit : JointImplicit, steps, NOTHING);
      driver.report((node) => node.proposeConfChange(change));
      texts.push(steps.map((step) => this.describe(step)).join(" "));
    }
    this.look();
    return texts.length === 0 ? undefined : texts.join(", then ");
  }

  /** Proposes that these members become the voters, and all others learners. A leader is never demoted. */
  changeTo(ids: readonly MemberId[]): void {
    const driver = this.leading;
    if (driver === undefined || !ids.includes(driver.node.leader)) return;
    const { voters } = driver.node.configuration;
    const leaving = voters.ids().filter((id) => !ids.includes(id));
    for (const id of leaving) this.demoted.add(id);
    const steps = [
      ...leaving.map((id) => new ConfChangeSingle(ConfChangeType.AddLearnerNode, id)),
      ...ids.filter((id) => !voters.has(id)).map((id) => new ConfChangeSingle(ConfChangeType.AddNode, id)),
    ];
    const change = new ConfChangeV2(ConfChangeTransition.Auto, steps, NOTHING);
    if (steps.length > 0) driver.report((node) => node.proposeConfChange(change));
  }

  private get leading(): RaftDriver | undefined {
    return this.cluster.leader?.server?.replica.driver;
  }

  /**
   * Demotes some of the other voters, as long as enough remain, and promotes some of those that were voters
   * before.
   */
  private draw(driver: RaftDriver, random: SeededRandom): ConfChangeSingle[] {
    const { configuration } = driver.node;
    const steps: ConfChangeSingle[] = [];
    for (const id of configuration.learners) {
      if (this.demoted.has(id) && random.below(3) > 0)
        steps.push(new ConfChangeSingle(ConfChangeType.AddNode, id));
    }
    const voters = configuration.voters.incoming.ids;
    let staying = voters.length;
    for (const id of voters) {
      if (id === this.cluster.leader?.memberId || staying <= VOTERS_MIN || random.below(2) === 0) continue;
      staying--;
      this.demoted.add(id);
      steps.push(new ConfChangeSingle(ConfChangeType.AddLearnerNode, id));
    }
    return steps;
  }

  /** Checks periodically for an explicit joint configuration, which the leader does not leave by itself. */
  private look(): void {
    if (this.isLooking) return;
    this.isLooking = true;
    const leave = (): void => {
      const driver = this.leading;
      if (driver !== undefined && mustBeLeft(driver.node.configuration))
        driver.report((node) =>
          node.proposeConfChange(new ConfChangeV2(ConfChangeTransition.Auto, [], NOTHING)),
        );
      this.world.after(CHECK_INTERVAL_MS, EventKind.Operator, leave);
    };
    this.world.after(CHECK_INTERVAL_MS, EventKind.Operator, leave);
  }

  private describe({ type, nodeId }: ConfChangeSingle): string {
    return `${type === ConfChangeType.AddNode ? "promote" : "demote"} m${this.cluster.byId(nodeId)?.place}`;
  }
}

function mustBeLeft({ isJoint, autoLeave }: Configuration): boolean {
  return isJoint && !autoLeave;
}
