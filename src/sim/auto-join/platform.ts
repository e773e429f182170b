// The platform under a cluster with --auto-join, such as Kubernetes. It starts machines, loses their disks, and
// rolls out other lists of members. It never calls etcd's API. The faults of faults.ts happen at the same time.
//
//   churn        Disks are lost, also during the bootstrap and during a replacement, and the list changes between
//                three and five members. A quorum always keeps its data, so in the end every listed machine must
//                be a voter.
//   old copies   The same, and disks are also replaced by older copies of themselves.
//   disaster     Most disks are lost at once, or all of them while there is a backup. Only safety is checked.

import type { SeededRandom } from "#base";
import type { Booted } from "#server";
import type { SimCluster } from "../cluster.js";
import type { FaultyDisk } from "../disk/faulty-disk.js";
import { EventKind } from "../event-queue.js";
import type { Life } from "../life.js";
import type { Network } from "../network.js";
import { around, type Plan, pick } from "../plan.js";
import type { World } from "../world.js";
import { AutoJoinChecks } from "./checks.js";
import { JoiningHost } from "./joining-host.js";

const THREE = [0, 1, 2];
const FIVE = [0, 1, 2, 3, 4];
const CRASHES = ["crash", "power loss"] as const;
const OBSERVE_MS = 250;
/** After this time without a change, the members have made their membership durable. */
const STABLE_MS = 1500;
/** Long enough for a bootstrap without faults. */
const BOOTSTRAP_MS = 5000;
/** Long enough for the members to act on a state, if they wrongly do. */
const STALL_MS = 8000;

export class Platform {
  readonly checks: AutoJoinChecks;
  private readonly hosts: readonly JoiningHost[];
  private readonly random: SeededRandom;
  /** The list that is being rolled out. */
  private list: readonly number[];
  /** The remaining steps of the rollout. One that returns false is tried again. */
  private steps: (() => boolean)[] = [];
  /** The machines whose disk is still the one with which their member last started. */
  private readonly intact = new Set<JoiningHost>();
  private readonly copies = new Map<JoiningHost, FaultyDisk>();
  private membership = { text: "", since: 0 };
  private hasLostFirstDisk = false;
  private isSettling = false;

  constructor(
    private readonly world: World,
    private readonly plan: Plan,
    private readonly cluster: SimCluster,
    private readonly network: Network,
  ) {
    this.random = world.fork("platform");
    this.checks = new AutoJoinChecks(cluster.recorder);
    this.hosts = cluster.hosts.filter((host) => host instanceof JoiningHost);
    this.list = plan.members === 3 ? THREE : FIVE;
    for (const host of this.hosts) {
      host.list = this.list;
      host.isRetired = !this.list.includes(host.place);
      host.onBooted = (life, booted) => this.onBooted(host, life, booted);
    }
    network.listeners.add((life, { to }) => {
      const host = this.hosts.find(({ memberId }) => memberId === to);
      if (host !== undefined && !network.isBlocked(life, host)) host.onPeerTraffic();
    });
  }

  /** @param startFaults starts the faults of faults.ts */
  start(startFaults: () => void): void {
    const { random } = this;
    // A bootstrap needs all members at once. Under constant faults it can take most of a run, which would
    // leave no time for anything else.
    const isCalm = this.plan.autoJoin === "disaster" || random.below(3) !== 0;
    this.later(isCalm ? BOOTSTRAP_MS : 0, () => {
      if (!this.isSettling) startFaults();
    });
    // These hit the first start: the bootstrap happens about two seconds after it.
    for (const host of this.cluster.active) {
      if (random.below(3) === 0) this.later(1500 + around(random, 400), () => host.crash("power loss"));
      const countdown = 1 + random.below(60);
      if (random.below(3) === 0) host.disk.fault = { countdown, kind: "power loss", lasts: false };
    }
    if (random.below(3) === 0) this.later(1500 + around(random, 500), () => this.loseDisk());
    if (this.plan.autoJoin === "disaster") this.later(8000 + around(random, 4000), () => this.strike());
    else this.later(around(random, 6000), () => this.act());
    this.observe();
    this.roll();
  }

  /** Begins nothing new, and completes the rollout. */
  settle(): void {
    this.isSettling = true;
    while (this.steps[0]?.() === true) this.steps.shift();
  }

  /** Returns why the membership is not what the list says, or undefined if it is. */
  get unsettled(): string | undefined {
    const members = this.cluster.leader?.server?.state.members.list() ?? [];
    const isVoter = (place: number): boolean =>
      members.some(({ id, isLearner }) => id === this.hosts[place].memberId && !isLearner);
    if (members.length === this.list.length && this.list.every(isVoter)) return undefined;
    const actual = members.length === 0 ? "there is no leader" : `the members are ${this.membership.text}`;
    return `the list is ${this.list.map((place) => `m${place}`)}, but ${actual}`;
  }

  private onBooted(host: JoiningHost, life: Life, booted: Booted): void {
    this.checks.onBooted(life, booted);
    // An old copy becomes intact only when it has caught up, which `observe` notices.
    if (booted.origin.contents === undefined) this.intact.add(host);
    if (booted.localId === host.memberId) return;
    this.network.changeId(host, booted.localId);
    this.cluster.recorder.memberReplaced(host.place);
  }

  private act(): void {
    if (this.isSettling) return;
    this.later(around(this.random, 4000), () => this.act());
    if (this.plan.autoJoin === "old copies") this.takeCopy();
    if (this.random.below(4) === 0) this.resize();
    else this.loseDisk();
  }

  private observe(): void {
    this.later(OBSERVE_MS, () => this.observe());
    for (const host of this.hosts) if (host.isServing) this.intact.add(host);
    const texts = this.voters().map(({ server }) => server?.state.members.describe());
    const text = this.cluster.leader?.server?.state.members.describe() ?? "";
    const isDurable = this.voters().every(
      ({ disk }) => disk.hungUntil < this.world.now && disk.slowSyncMs === 0,
    );
    if (text !== this.membership.text || texts.some((other) => other !== text) || !isDurable)
      this.membership = { text, since: this.world.now };
  }

  // Disks.

  private takeCopy(): void {
    const host = pick(this.random, this.hosts);
    if (host.isServing) this.copies.set(host, host.disk.pages.clone());
  }

  private loseDisk(): void {
    const { random } = this;
    const host = this.hosts[pick(random, this.list)];
    if (this.isSettling || host.isRetired || !this.mayLose([host])) return;
    this.replaceDisk(host, this.copies.get(host)?.clone());
    // The member may crash again at any step of joining, or of moving its data aside.
    const countdown = 1 + random.below(120);
    if (random.below(2) === 0) host.disk.fault = { countdown, kind: pick(random, CRASHES), lasts: false };
    if (random.below(4) === 0) this.later(around(random, 2000), () => this.loseAgain(host));
  }

  private loseAgain(host: JoiningHost): void {
    if (!this.isSettling && this.list.includes(host.place) && this.mayLose([host])) this.replaceDisk(host);
  }

  private replaceDisk(host: JoiningHost, copy?: FaultyDisk): void {
    const kind = copy === undefined ? "lost disk" : "old disk";
    this.cluster.recorder.fault(kind, `m${host.place}`);
    this.hasLostFirstDisk = true;
    this.checks.removable.add(host.memberId);
    this.intact.delete(host);
    host.restart(kind, around(this.random, 1000));
    if (copy === undefined) host.disk.wipe();
    else host.disk.pages = copy;
    this.cluster.recorder.diskLost(host);
  }

  private strike(): void {
    const { random } = this;
    const serving = this.voters().filter((host) => host.isServing);
    if (serving.length === 0) return this.later(1000, () => this.strike());
    const survivor = random.below(3) === 0 ? undefined : pick(random, serving);
    pick(
      random,
      this.cluster.active.filter((host) => host instanceof JoiningHost),
    ).hasBackup = !survivor;
    for (const place of this.list) if (this.hosts[place] !== survivor) this.replaceDisk(this.hosts[place]);
    // The others cannot tell a member that is down from one that has never started.
    survivor?.restart("the survivor", STALL_MS + around(random, 2000));
  }

  /** The machines that are on, and have the data of one of the leader's voters. */
  private voters(): JoiningHost[] {
    const voters = this.cluster.leader?.server?.replica.confState.voters ?? [];
    return this.hosts.filter(
      (host) => !host.isRetired && this.intact.has(host) && voters.includes(host.memberId),
    );
  }

  /** Returns true if a quorum remains without these machines, also after the change that may be under way. */
  private mayLose(hosts: readonly JoiningHost[]): boolean {
    const { memberEvents } = this.cluster.recorder.history;
    if (!memberEvents.some(({ kind }) => kind === "leader"))
      return !this.hasLostFirstDisk && hosts.length === 1;
    const confState = this.cluster.leader?.server?.replica.confState;
    if (confState === undefined) return false;
    const voters = this.voters();
    const remaining = voters.filter((host) => !hosts.includes(host) && this.list.includes(host.place));
    const isStable = this.world.now - this.membership.since >= STABLE_MS;
    if (!isStable && hosts.some((host) => voters.includes(host))) return false;
    return remaining.length > (confState.voters.length + confState.learners.length) / 2;
  }

  // Lists.

  /** Begins a rollout of the other list, even in the middle of the previous one. */
  private resize(): void {
    const { random, hosts } = this;
    if (this.cluster.leader === undefined) return;
    const list = this.list === THREE ? FIVE : THREE;
    this.list = list;
    this.cluster.recorder.fault("resize", `to ${list.length}`);
    const update = (place: number) => (): boolean => this.update(hosts[place]);
    const staying = [update(2), update(1), update(0)];
    const stop = (): boolean => this.stopExtra();
    if (list === FIVE) this.steps = [update(4), update(3), ...staying];
    else
      this.steps = pick(random, [
        // As a StatefulSet does it, which is the most common way.
        [stop, ...staying],
        [stop, ...staying],
        [...staying, stop],
        [update(4), update(3), ...staying, stop],
      ]);
  }

  private roll(): void {
    const { random } = this;
    const hasStepped = this.steps[0]?.() === true;
    if (hasStepped) this.steps.shift();
    // A rollout that stalls leaves the members with different lists.
    const stallMs = hasStepped && random.below(4) === 0 ? STALL_MS : 0;
    this.later(this.isSettling ? OBSERVE_MS : stallMs + around(random, 1500), () => this.roll());
  }

  private update(host: JoiningHost): boolean {
    // Machines that were off come back with a new volume or with their old one.
    if (host.isRetired && this.list === FIVE) {
      if (this.random.below(2) === 0 && this.mayLose([host])) this.replaceDisk(host);
      host.isRetired = false;
    }
    host.list = this.list;
    host.restart("another list", 100);
    host.restartAfter(200);
    this.allowRemovals();
    return true;
  }

  private stopExtra(): boolean {
    const extra = this.hosts.slice(THREE.length);
    if (this.unsettled !== undefined && !this.mayLose(extra)) return false;
    for (const host of extra) host.retire();
    this.allowRemovals();
    return true;
  }

  /** The extra members may be removed once all three others have the short list. */
  private allowRemovals(): void {
    if (!THREE.every((place) => this.hosts[place].list === THREE)) return;
    for (const { memberId } of this.hosts.slice(THREE.length)) this.checks.removable.add(memberId);
  }

  private later(ms: number, run: () => void): void {
    this.world.after(ms, EventKind.Operator, run);
  }
}
