// Injects the faults of a simulated run: crashes, pauses, disk failures, network partitions and more. At
// random times it starts one of the kinds that are enabled for this run. Most faults end by themselves after
// a while, and several may be active at once. `stop` ends all of them and restarts every machine.

import type { SeededRandom } from "#base";
import { EntryType } from "#proto";
import type { RaftDriver } from "#replica";
import { AimedFaults } from "./aimed-faults.js";
import { STARTUP_MS } from "./check/latency.js";
import type { SimCluster } from "./cluster.js";
import { DiskLosses } from "./disk-losses.js";
import { EventKind } from "./event-queue.js";
import type { Host } from "./host.js";
import type { LinkFaults, Network } from "./network.js";
import type { Operator } from "./operator.js";
import { around, type FaultKind, type Plan, pick } from "./plan.js";
import type { Recorder } from "./recorder.js";
import { StrandedLeader } from "./stranded-leader.js";
import type { World } from "./world.js";

const HOUR_MS = 3_600_000;
const STARVE_MS_MAX = 12_000;
/** Time in which a disk that is well again writes its backlog. */
const GRAY_RECOVERY_MS = 2000;
const DATABASE_DIRECTORY = "/data/member/snap";

export class Faults {
  /** Numbers of the faults that had an effect. */
  readonly injected: number[] = [];
  private readonly aimed: AimedFaults;
  private readonly diskLosses: DiskLosses;
  private readonly stranded: StrandedLeader;
  /** Random numbers of the present fault. Each fault has its own, so leaving one out changes no other. */
  private random: SeededRandom;
  private readonly schedule: SeededRandom;
  private number = 0;
  private isStopped = false;
  /** No further disk becomes gray before this time. */
  private grayUntil = STARTUP_MS;

  constructor(
    private readonly world: World,
    private readonly plan: Plan,
    private readonly cluster: SimCluster,
    private readonly network: Network,
    private readonly recorder: Recorder,
    private readonly operator: Operator,
  ) {
    this.aimed = new AimedFaults(world, plan, cluster, network);
    this.diskLosses = new DiskLosses(world, plan, cluster, network);
    this.stranded = new StrandedLeader(world, plan, cluster, network, operator);
    this.schedule = world.fork("faults");
    this.random = this.schedule;
  }

  start(): void {
    // In most runs the cluster starts without faults.
    const first = this.schedule.below(4) === 0 ? 0 : 3000;
    this.later(first + around(this.schedule, this.plan.faultEveryMs), () => this.strike());
  }

  stop(): void {
    this.isStopped = true;
    this.aimed.stop();
    this.network.heal();
    const { hosts } = this.cluster;
    for (const host of hosts) {
      host.disk.fault = undefined;
      host.disk.slowSyncMs = 0;
    }
    if (this.plan.minorityStaysDown) this.holdOneDown();
    for (const host of hosts) host.restartAfter(this.random.float() * 500);
  }

  /** Liveness phase: see `AimedFaults.turnDeaf`. */
  turnDeaf(): boolean {
    return this.aimed.turnDeaf(this.world.fork(`deaf ${Math.round(this.world.now)}`));
  }

  endDeafness(): void {
    this.network.heal();
    for (const host of this.cluster.hosts) host.isDeaf = false;
  }

  private strike(): void {
    if (this.isStopped || this.plan.faults.length === 0) return;
    this.later(around(this.schedule, this.plan.faultEveryMs), () => this.strike());
    const kind = pick(this.schedule, this.plan.faults);
    this.number++;
    if (this.plan.skipFaults.includes(this.number)) return;
    this.random = this.world.fork(`fault ${this.number}`);
    const detail = this.inject(kind);
    if (detail === undefined) return;
    this.injected.push(this.number);
    this.recorder.fault(kind, detail);
  }

  /** @returns what was done, or undefined if the fault had nothing to act on */
  private inject(kind: FaultKind): string | undefined {
    const host = pick(this.random, this.cluster.active);
    switch (kind) {
      case "crash":
      case "power loss":
        return this.crash(host, kind);
      case "crash at a step":
        return this.crashAtStep(host);
      case "blackout":
        for (const each of this.cluster.active) each.crash("power loss");
        return "all";
      case "stop":
        host.stop().catch((error: unknown) => this.recorder.violate("exception", String(error)));
        return `m${host.place}`;
      case "pause":
        return this.pause(host);
      case "wall clock":
        host.wallOffsetMs += (this.random.float() * 2 - 1) * 4 * HOUR_MS;
        return `m${host.place}`;
      case "slow disk":
      case "failing disk":
      case "full disk":
        return this.injectDiskFault(host, kind);
      case "hung disk":
        return this.hangDisk(host);
      case "one gray disk":
        return this.grayDisk(host);
      case "transfer":
        this.operator.transferLeader();
        return "";
      case "membership":
        this.operator.reconfigure();
        return "";
      case "joint change":
      case "hasty change":
        return this.operator.reconfigureJointly(this.random, kind === "hasty change");
      case "flapping leader":
        return this.aimed.flapLeader(this.random);
      case "stale append":
        this.aimed.delayAppends(this.random);
        return "";
      case "lost disk":
      case "old disk":
        return this.diskLosses.begin(this.random, kind);
      case "stranded leader":
        return this.stranded.begin(this.random);
      case "voter crash":
        return this.aimed.crashVoters(this.random);
      default:
        return this.injectNetworkFault(kind, host);
    }
  }

  // -- processes --------------------------------------------------------------------------------------------

  private crash(host: Host, kind: "crash" | "power loss"): string {
    host.crash(kind);
    // The member may crash again while it recovers.
    if (this.random.below(3) === 0) this.crashAtStep(host);
    return `m${host.place}`;
  }

  private crashAtStep(host: Host): string {
    // Most disk operations belong to the WAL, so half of these faults wait for one of the database.
    const directory = this.random.below(2) === 0 ? DATABASE_DIRECTORY : "";
    const countdown = 1 + this.random.below(pick(this.random, directory === "" ? [5, 40, 200] : [4, 16]));
    const kind = this.random.below(2) === 0 ? "crash" : "power loss";
    host.disk.fault = { countdown, kind, lasts: false, directory };
    return `m${host.place} at the ${countdown}th change from now below "${directory}"`;
  }

  private pause(host: Host): string {
    const ms = Math.min(100 + around(this.random, pick(this.random, [300, 2000, 10_000])), this.msLeft);
    host.pause(ms);
    return `m${host.place} for ${Math.round(ms)} ms`;
  }

  /**
   * Chooses a voter that may stop. None while the voters change: a quorum of either half may need that one.
   */
  private holdOneDown(): void {
    const driver = this.cluster.leader?.server?.replica.driver;
    if (driver === undefined || isChanging(driver)) return;
    const { voters } = driver.node.confState();
    if (voters.length < 3) return;
    const host = this.cluster.byId(pick(this.random, voters));
    if (host === undefined) return;
    host.isHeldDown = true;
    host.crash("crash", "stays down");
  }

  // -- disks ------------------------------------------------------------------------------------------------

  private hangDisk(host: Host): string {
    const ms = Math.min(300 + around(this.random, pick(this.random, [500, 3000, 10_000])), this.msLeft);
    host.disk.hungUntil = Math.max(host.disk.hungUntil, this.world.now + ms);
    return `m${host.place} for ${Math.round(ms)} ms`;
  }

  /**
   * Lets a disk hang or slows it down, the leader's half of the time, but only while all other disks are
   * well.
   */
  private grayDisk(other: Host): string | undefined {
    const { now } = this.world;
    if (now < this.grayUntil) return undefined;
    const host = (this.random.below(2) === 0 ? this.cluster.leader : undefined) ?? other;
    const { disk } = host;
    const ms = Math.min(1000 + this.random.below(12_000), this.msLeft);
    this.grayUntil = now + ms + GRAY_RECOVERY_MS;
    if (this.random.below(2) === 0) {
      disk.hungUntil = now + ms;
      return `m${host.place} hangs for ${Math.round(ms)} ms`;
    }
    disk.slowSyncMs = 400;
    disk.slowUntil = now + ms;
    return `m${host.place} is slow for ${Math.round(ms)} ms`;
  }

  private injectDiskFault(host: Host, kind: "slow disk" | "failing disk" | "full disk"): string {
    const { disk } = host;
    const lastsMs = 1000 + around(this.random, 5000);
    if (kind === "slow disk") {
      disk.slowSyncMs = Math.min(pick(this.random, [10, 50, 300, 2000, 30_000]), this.msLeft);
      disk.slowUntil = this.world.now + this.msLeft;
      this.later(lastsMs, () => {
        disk.slowSyncMs = 0;
      });
      return `m${host.place} syncs take ${Math.round(disk.slowSyncMs)} ms more`;
    }
    const isFull = kind === "full disk";
    const countdown = isFull ? 1 : 1 + this.random.below(60);
    const lasts = isFull || this.random.below(2) === 0;
    // The WAL is preallocated, so the database may be the only one to find the disk full.
    const directory = isFull && this.random.below(2) === 0 ? DATABASE_DIRECTORY : "";
    const fault = { countdown, kind: isFull ? ("ENOSPC" as const) : ("EIO" as const), lasts, directory };
    disk.fault = fault;
    this.later(lastsMs, () => {
      if (disk.fault === fault) disk.fault = undefined;
    });
    return `m${host.place}`;
  }

  // -- network ----------------------------------------------------------------------------------------------

  private injectNetworkFault(kind: FaultKind, host: Host): string | undefined {
    const { random, network } = this;
    const lastsMs = 200 + around(random, 4000);
    switch (kind) {
      case "lossy":
        return this.linkFaults(lastsMs, "loss", random.float() * 0.5);
      case "slow net":
        return this.linkFaults(lastsMs, "extraDelayMs", pick(random, [20, 100, 500, 2000]));
      case "client net":
        return this.linkFaults(lastsMs, "clientLoss", random.float() * 0.3);
      case "slow member":
        return this.slowMember(host, lastsMs);
      case "starve":
        return this.starve(host);
      case "late packets":
        return this.linkFaults(lastsMs, "heldBack", 0.3 * random.float());
      case "late snapshot":
        this.aimed.lateSnapshot(2 * STARVE_MS_MAX);
        return this.starve(host);
      case "cut snapshots":
        network.snapshotCut = 0.7;
        this.later(lastsMs, () => {
          network.snapshotCut = 0;
        });
        return "";
      default:
        return this.cut(kind, host, lastsMs);
    }
  }

  private linkFaults(lastsMs: number, what: keyof LinkFaults, value: number): string {
    const { linkFaults } = this.network;
    linkFaults[what] = value;
    this.later(lastsMs, () => {
      linkFaults[what] = 0;
    });
    return `${what} ${value.toFixed(2)}`;
  }

  /**
   * Slows the links of one member, mostly in both directions. Its information is outdated when it arrives.
   */
  private slowMember(host: Host, lastsMs: number): string {
    const { slowHosts } = this.network;
    const inMs = pick(this.random, [50, 200, 400, 600, 900]) * (0.75 + 0.5 * this.random.float());
    const outMs = this.random.below(2) === 0 ? 0 : inMs;
    slowHosts.set(host.place, { inMs, outMs });
    this.later(1000 + lastsMs, () => slowHosts.delete(host.place));
    return `m${host.place} by ${Math.round(inMs)} ms in, ${Math.round(outMs)} ms out`;
  }

  /**
   * Partitions a member until the leader has compacted the entries that it lacks, so that it needs a
   * snapshot.
   */
  private starve(host: Host): string | undefined {
    const { network, plan, cluster } = this;
    const hosts = cluster.active.filter((other) => other !== host);
    if (hosts.length < 2 || cluster.leader === host || host.life === undefined) return undefined;
    const links = hosts.flatMap((other): [Host, Host][] => [
      [host, other],
      [other, host],
    ]);
    for (const [from, to] of links) network.block(from, to, true);
    const until = this.world.now + STARVE_MS_MAX;
    const isStarved = (): boolean => {
      const leader = cluster.leader?.server?.replica.appliedIndex ?? 0;
      const own = host.life?.server?.replica.appliedIndex ?? 0;
      return leader - own > plan.snapshotCount + plan.snapshotCatchupEntries;
    };
    const look = (): void => {
      if (!isStarved() && this.world.now < until) return this.later(250, look);
      for (const [from, to] of links) network.unblock(from, to);
    };
    this.later(250, look);
    return `m${host.place}`;
  }

  private cut(kind: FaultKind, host: Host, lastsMs: number): string | undefined {
    const links = this.linksToCut(kind, host);
    if (links.length === 0) return undefined;
    const silently = kind === "half open" || this.random.below(2) === 0;
    for (const [from, to] of links) this.network.block(from, to, silently);
    this.later(lastsMs, () => {
      for (const [from, to] of links) this.network.unblock(from, to);
    });
    return links.map(([from, to]) => `m${from.place}>m${to.place}`).join(" ");
  }

  private linksToCut(kind: FaultKind, host: Host): [Host, Host][] {
    const hosts = this.cluster.active;
    const others = hosts.filter((other) => other !== host);
    if (others.length === 0) return [];
    const both = (a: Host, b: Host): [Host, Host][] => [
      [a, b],
      [b, a],
    ];
    switch (kind) {
      case "isolate leader": {
        const leader = this.cluster.leader ?? host;
        return hosts.filter((other) => other !== leader).flatMap((other) => both(leader, other));
      }
      case "split": {
        const side = new Set(hosts.filter(() => this.random.below(2) === 0));
        return hosts
          .filter((a) => side.has(a))
          .flatMap((a) => hosts.filter((b) => !side.has(b)).flatMap((b) => both(a, b)));
      }
      case "one way":
      case "half open":
        return [[host, pick(this.random, others)]];
      case "ring":
        // Each member receives from a majority, and no two of them from the same one.
        return hosts.flatMap((a, i) => both(a, hosts[(i + 2) % hosts.length])).filter(([a, b]) => a !== b);
      default:
        return others.flatMap((other) => both(host, other));
    }
  }

  private get msLeft(): number {
    return Math.max(0, this.plan.safetyMs - this.world.now);
  }

  private later(ms: number, run: () => void): void {
    this.world.after(ms, EventKind.Fault, () => {
      if (!this.isStopped) run();
    });
  }
}

/** Returns true if the configuration is joint, or if the leader's log has an unapplied change. */
function isChanging({ node, storage }: RaftDriver): boolean {
  const { configuration, applied, lastIndex } = node.status();
  if (configuration.isJoint || storage.lastIndex() < lastIndex) return true;
  if (applied === lastIndex) return false;
  const unapplied = storage.entries(applied + 1, lastIndex + 1, Number.POSITIVE_INFINITY) ?? [];
  return unapplied.some(({ type }) => type !== EntryType.Normal);
}
