// Runs one simulation, which turns a plan into a history. In the safety phase, faults are injected. In the
// liveness phase they have stopped, a quorum is up, and every call must get a response. Then the clients
// leave, the cluster becomes idle, and the state of every member is recorded.

import { ttlSecondsMin } from "#lease";
import { Platform } from "./auto-join/platform.js";
import { Caller } from "./caller.js";
import type { Violation } from "./check/checker.js";
import { SimCluster } from "./cluster.js";
import { varyDistances } from "./distances.js";
import { EventKind } from "./event-queue.js";
import { Faults } from "./faults.js";
import { FinalStates } from "./final-state.js";
import type { History } from "./history.js";
import type { Host } from "./host.js";
import { Knowledge } from "./knowledge.js";
import { type ClientParts, KvClient } from "./kv-client.js";
import { Network } from "./network.js";
import { Operator } from "./operator.js";
import type { Plan } from "./plan.js";
import { Recorder } from "./recorder.js";
import { Trace } from "./trace.js";
import { WatchClient } from "./watch-client.js";
import { World } from "./world.js";

/** Time to elect a leader and to restart members before calls must meet their deadline. */
const RECOVERY_MS = 5000;
/** Time in which the clients then continue. */
const LIVENESS_MS = 8000;
/** In some runs the leader is stopped repeatedly. Each time the others have ROUND_MS to elect another one. */
const LEADERLESS_ROUNDS = 5;
const ROUND_MS = 3000;
const HEARING_MS = 1200;
const LEADERLESS_MAX_MS = 10_000;
/** Number of operations in the liveness phase. */
const LIVENESS_OPERATIONS = 80;
/**
 * Time after which all background work must be finished. An alarm for a full disk that comes late stays for a
 * minute.
 */
const REST_MS = 75_000;

export class Simulation {
  readonly world: World;
  readonly recorder: Recorder;
  readonly network: Network;
  readonly cluster: SimCluster;
  readonly faults: Faults;
  private readonly caller: Caller;
  private readonly operator: Operator;
  /** Undefined unless the members have --auto-join. */
  private readonly platform: Platform | undefined;
  private readonly clients: KvClient[] = [];
  private readonly watchers: WatchClient[] = [];
  private operationsLeft: number;

  constructor(
    readonly plan: Plan,
    isVerbose = false,
  ) {
    this.world = new World(plan.seed, new Trace(isVerbose));
    this.recorder = new Recorder(this.world, plan, ttlSecondsMin(plan));
    this.network = new Network(this.world, plan);
    this.cluster = new SimCluster(this.world, plan, this.network, this.recorder);
    this.caller = new Caller(this.world, this.network, this.recorder);
    const knowledge = new Knowledge();
    this.operationsLeft = plan.operations;
    this.operator = new Operator(this.world, plan, this.cluster, this.caller, knowledge);
    this.faults = new Faults(this.world, plan, this.cluster, this.network, this.recorder, this.operator);
    this.makeClients(knowledge);
    this.network.listeners.add((life, message) => this.recorder.sent(life, message));
    if (plan.autoJoin !== undefined)
      this.platform = new Platform(this.world, plan, this.cluster, this.network);
    this.world.afterStep = (life) => {
      this.platform?.checks.afterStep(life);
      this.recorder.checkStep(life);
    };
  }

  get history(): History {
    return this.recorder.history;
  }

  get violations(): readonly Violation[] {
    return this.recorder.violations;
  }

  /** Runs to the end, or to the first violation. */
  async run(): Promise<void> {
    const { world, recorder } = this;
    try {
      await this.runPhases();
    } catch (error) {
      const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
      recorder.violate("exception", text, error instanceof Error ? error.stack : undefined);
    }
    recorder.history.endedAt = world.now;
  }

  private async runPhases(): Promise<void> {
    this.begin();
    await this.until(this.plan.safetyMs, () => false);
    // After a disaster the members must wait for an operator.
    if (this.isBroken || this.plan.autoJoin === "disaster") return;
    this.beginLiveness();
    await this.until(this.livenessMs, () => false);
    if (this.isBroken) return;
    await this.rest();
  }

  private begin(): void {
    for (const host of this.cluster.hosts) this.world.after(0, EventKind.Host, () => host.start());
    for (const client of this.clients) client.start();
    for (const watcher of this.watchers) watcher.start();
    this.operator.start();
    varyDistances(this.world, this.plan, this.cluster, this.network);
    if (this.platform === undefined) this.faults.start();
    else this.platform.start(() => this.faults.start());
  }

  private beginLiveness(): void {
    const { world, history } = this;
    this.faults.stop();
    this.platform?.settle();
    this.caller.resetLost();
    history.livenessFrom = world.now;
    world.say(() => "liveness phase");
    for (const watcher of this.watchers) watcher.calm();
    this.operator.settle();
    if (this.plan.turnsDeaf) world.after(ROUND_MS, EventKind.Phase, () => this.beginRound(1));
    world.after(RECOVERY_MS, EventKind.Phase, () => {
      this.operationsLeft = Math.max(this.operationsLeft, 0) + LIVENESS_OPERATIONS;
      for (const client of this.clients) client.wake();
    });
  }

  private get livenessMs(): number {
    const roundsMs = LEADERLESS_ROUNDS * ROUND_MS + HEARING_MS + LEADERLESS_MAX_MS;
    return this.plan.turnsDeaf ? Math.max(RECOVERY_MS + LIVENESS_MS, roundsMs) : RECOVERY_MS + LIVENESS_MS;
  }

  /**
   * Restores the links of the deaf member, lets it catch up, and then restarts the leader with another deaf
   * member.
   */
  private beginRound(round: number): void {
    const { world, faults, history } = this;
    // Without a leader nothing changes: the checker measures how long that lasts.
    if (this.cluster.leader !== undefined) {
      faults.endDeafness();
      world.after(HEARING_MS, EventKind.Phase, () => {
        if (faults.turnDeaf()) history.leaderlessFrom.push(world.now);
      });
    }
    if (round < LEADERLESS_ROUNDS) world.after(ROUND_MS, EventKind.Phase, () => this.beginRound(round + 1));
  }

  private async rest(): Promise<void> {
    const { world, history, recorder, caller } = this;
    this.operationsLeft = 0;
    history.quietFrom = world.now;
    this.faults.endDeafness();
    world.say(() => "rest");
    const finals = new FinalStates(this.cluster, recorder);
    await this.until(
      REST_MS,
      () => caller.open === 0 && finals.isSettled() && this.platform?.unsettled === undefined,
    );
    const unsettled = this.isBroken ? undefined : this.platform?.unsettled;
    if (unsettled !== undefined) recorder.violate("liveness", unsettled);
    if (this.isBroken) return;
    for (const watcher of this.watchers) watcher.leave();
    await this.until(2000, () => false);
    // The last write may exceed the quota, and the alarm for that is raised only at the next tick.
    if (!this.isBroken && !finals.isSettled())
      await this.until(REST_MS, () => caller.open === 0 && finals.isSettled());
    if (this.isBroken) return;
    finals.collect();
  }

  private get isBroken(): boolean {
    return this.recorder.violations.length > 0;
  }

  private until(ms: number, isEnough: () => boolean): Promise<void> {
    const { world } = this;
    const end = world.now + ms;
    // An event is needed at that time, or the queue might be empty before.
    world.after(ms, EventKind.Phase, () => {});
    return world.run(() => world.now >= end || this.isBroken || isEnough());
  }

  private makeClients(knowledge: Knowledge): void {
    const { world, plan, caller, cluster } = this;
    const parts: ClientParts = {
      world,
      plan,
      caller,
      knowledge,
      endpoints: () => this.endpoints(),
      leader: () => cluster.leader,
      mayAsk: () => this.operationsLeft-- > 0,
    };
    for (let i = 0; i < plan.clients; i++)
      if (!plan.skipClients.includes(i)) this.clients.push(new KvClient(i, parts));
    for (let i = 0; i < plan.watchClients; i++)
      if (!plan.skipWatchClients.includes(i))
        this.watchers.push(new WatchClient(100 + i, parts, this.network, this.recorder));
  }

  /** The endpoints of the clients: all machines, but in the liveness phase only those that can serve. */
  private endpoints(): Host[] {
    const { active } = this.cluster;
    const usable = active.filter((host) => !host.isHeldDown && !host.isDeaf);
    return this.history.livenessFrom === 0 ? active : usable;
  }
}
