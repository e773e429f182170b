// The machines of a run, with their network, backup locations and clients, and what an operator does with them
// in every incident: wait, change the list, and repair the members that ask for it. It checks that
//
//   healthy cluster   a quorum of undisturbed members keeps acknowledging writes,
//   advice            no member advises removing an undisturbed one,
//   recovery          in the end every listed machine is a voter and acknowledges writes,
//   only copy         and no volume loses a write that the cluster does not have.

import type { SeededRandom } from "#base";
import { hexId } from "#cluster";
import { configOf } from "../cluster.js";
import { EventKind } from "../event-queue.js";
import type { Life } from "../life.js";
import { Network } from "../network.js";
import type { Plan, RecoveryPlan } from "../plan.js";
import { questionsOf } from "../questions.js";
import { Recorder } from "../recorder.js";
import type { World } from "../world.js";
import { Clients } from "./clients.js";
import { includes, Ledger, type Write } from "./ledger.js";
import { BackupLocation } from "./location.js";
import { Machine } from "./machine.js";
import { Transport } from "./transport.js";
import { copyOf, emptyVolume, hasText, type Volume } from "./volume.js";

const OWN_MACHINES = 4;
const NEIGHBOR_MACHINES = 2;
const EPOCH_MS = Date.UTC(2026, 0, 1);
const CLOCK_SKEW_MS = 100;
const LOOK_MS = 200;
/** How long the operator lets the members sort things out. */
const PATIENCE_MS = 14_000;
const RECOVERY_MS = 45_000;

/** Ends the script of a run after a violation. */
export class RunEnded extends Error {}

/** The checks of `Recorder` assume one log, and these runs have several. */
class EventRecorder extends Recorder {
  override applied(): void {}
  override started(): void {}
}

export class Site {
  readonly recorder: Recorder;
  readonly ledger: Ledger;
  readonly clients: Clients;
  readonly random: SeededRandom;
  readonly machines: Machine[] = [];
  readonly neighbors: Machine[] = [];
  readonly locations: BackupLocation[] = [];
  /** Old copies, and volumes that were taken out. */
  readonly shelf: Volume[] = [];
  /** DNS records that point to another machine than they should. */
  readonly staleRecords = new Map<string, Machine>();
  /** The machines that the cluster should consist of. */
  listed: readonly Machine[] = [];
  private readonly network: Network;
  private readonly all: Machine[] = [];
  private readonly dropped: { readonly place: number; readonly volume: Volume; readonly write: Write }[] = [];

  constructor(
    readonly world: World,
    private readonly settings: Plan,
    readonly plan: RecoveryPlan,
  ) {
    this.random = world.fork("operator");
    this.recorder = new EventRecorder(world, settings, 0);
    this.network = new Network(world, settings);
    this.ledger = new Ledger(this.recorder);
    for (let i = 0; i < OWN_MACHINES; i++) this.machines.push(this.add("member"));
    for (let i = 0; i < NEIGHBOR_MACHINES; i++) this.neighbors.push(this.add("neighbor"));
    if (plan.backups !== "none") for (const machine of this.machines) this.enableBackups(machine);
    this.clients = new Clients(world, this.ledger, this.machines, "write");
    this.clients.onDropped = (machine, write) =>
      this.dropped.push({ place: machine.place, volume: copyOf(machine.volume), write });
    this.clients.start();
    new Clients(world, new Ledger(this.recorder), this.neighbors, "neighbor").start();
  }

  /** A machine that is off and not listed. */
  get spare(): Machine {
    return this.machines.find((machine) => !this.listed.includes(machine))!;
  }

  enableBackups(machine: Machine): void {
    const { world, plan, recorder, locations } = this;
    if (!plan.sharesLocation || locations.length === 0)
      locations.push(new BackupLocation(world, plan, recorder, world.fork(`location ${locations.length}`)));
    machine.location = locations.at(-1);
    const { backupIntervalMs, backupKeep } = plan;
    const backupContinuous = plan.backups === "continuous";
    machine.configure({ backupUrl: "s3://backups/etcd", backupIntervalMs, backupKeep, backupContinuous });
  }

  /** Lets time pass until the condition holds, and returns whether it does. @throws RunEnded */
  async wait(ms: number, condition: () => boolean = () => false): Promise<boolean> {
    const { world, recorder } = this;
    const endMs = world.now + ms;
    let lookAt = world.now;
    world.after(ms, EventKind.Phase, () => {});
    await world.run(() => {
      if (world.now >= endMs || recorder.violations.length > 0) return true;
      if (world.now < lookAt) return false;
      lookAt = world.now + LOOK_MS;
      return condition();
    });
    if (recorder.violations.length > 0) throw new RunEnded();
    return condition();
  }

  fail(checker: string, message: string): never {
    const states = this.listed.map(
      (one) => `${one.describe()}; ${[...one.complaints].at(-1) ?? "no complaint"}`,
    );
    this.recorder.violate(checker, message, ...states);
    throw new RunEnded();
  }

  /** Gives the list to the machines, for their next start. */
  setList(list: readonly Machine[], machines: readonly Machine[] = list): void {
    for (const machine of machines) machine.list = list.map(({ place }) => place);
  }

  listText(list: readonly Machine[]): string {
    return list.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  }

  /** Turns a machine off and gives it another volume. Its former one goes on the shelf. */
  replaceVolume(machine: Machine, volume: Volume = emptyVolume()): Volume {
    const before = machine.attach(volume);
    if (before.last !== undefined) this.shelf.push(copyOf(before));
    machine.isDisturbed = true;
    return before;
  }

  /** Partitions a machine from all others for a while. */
  isolate(machine: Machine, ms: number): void {
    const links = this.all.flatMap((other) => [[machine, other] as const, [other, machine] as const]);
    for (const [from, to] of links) this.network.block(from, to, true);
    this.world.after(ms, EventKind.Operator, () => {
      for (const [from, to] of links) this.network.unblock(from, to);
    });
  }

  /** Restarts the machines one at a time, each once the previous one serves or has had its time. */
  async roll(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) {
      machine.turnOff();
      machine.turnOn();
      await this.wait(5000, () => machine.isServing);
    }
  }

  /** Waits until the members have healed by themselves, and returns whether they have. */
  async heals(ms = PATIENCE_MS): Promise<boolean> {
    const sinceMs = this.world.now;
    const isHealed = await this.wait(ms, () => this.isHealthy(sinceMs));
    const healthy = this.listed.filter(({ isDisturbed }) => !isDisturbed);
    const isQuorum = healthy.length > this.listed.length / 2;
    if (isQuorum && ms >= PATIENCE_MS && !healthy.some((machine) => this.hasAcknowledged(machine, sinceMs)))
      this.fail("healthy cluster", `${healthy.map(({ place }) => `m${place}`)} acknowledge no writes`);
    for (const { place, memberId } of healthy) {
      const advice = `member remove ${hexId(memberId)}`;
      const adviser = this.machines.find(({ complaints }) =>
        [...complaints].some((one) => one.includes(advice)),
      );
      if (adviser !== undefined) this.fail("advice", `m${adviser.place} advises removing m${place}`);
    }
    return isHealed;
  }

  /** Ends an incident. As the manual says, a member that refuses to start or asks for help is emptied. */
  async recover(): Promise<void> {
    const sinceMs = this.world.now;
    if (!(await this.heals())) {
      for (const machine of this.listed) {
        if (!machine.isDisturbed || machine.complaints.size === 0 || this.hasAcknowledged(machine, sinceMs))
          continue;
        this.recorder.fault("repair", `m${machine.place} gets an empty volume`);
        await this.checkKept(machine.place, machine.volume, machine.last);
        this.replaceVolume(machine);
        machine.turnOn();
      }
      if (!(await this.heals(RECOVERY_MS))) {
        const silent = this.listed.filter((machine) => !this.hasAcknowledged(machine, sinceMs));
        this.fail(
          "recovery",
          `the cluster does not recover; no write succeeds on [${silent.map(({ place }) => `m${place}`)}]`,
        );
      }
    }
    for (const { place, volume, write } of this.dropped.splice(0)) await this.checkKept(place, volume, write);
    this.ledger.mayFork = false;
    for (const machine of this.machines) {
      machine.complaints.clear();
      machine.isLocationLate = false;
      if (this.listed.includes(machine)) machine.isDisturbed = false;
      else machine.turnOff();
    }
  }

  private hasAcknowledged(machine: Machine, sinceMs: number): boolean {
    return (this.clients.acknowledgedAt.get(machine) ?? -1) >= sinceMs;
  }

  private isHealthy(sinceMs: number): boolean {
    return this.listed.every((machine) => {
      const members = machine.server?.state.members.list() ?? [];
      const isVoter = ({ memberId }: Machine): boolean =>
        members.some(({ id, isLearner }) => id === memberId && !isLearner);
      const isComplete = members.length === this.listed.length && this.listed.every(isVoter);
      return isComplete && machine.isServing && this.hasAcknowledged(machine, sinceMs);
    });
  }

  private async checkKept(place: number, { pages }: Volume, write: Write | undefined): Promise<void> {
    if (write === undefined || includes(this.ledger.newest, write)) return;
    if (!(await hasText(pages.clone(), "/data", write.key)))
      this.fail(
        "only copy",
        `the volume of m${place} has lost ${write.key}, which the cluster does not have`,
      );
  }

  private add(kind: "member" | "neighbor"): Machine {
    const { world, settings, recorder, network, all } = this;
    const place = all.length;
    const url = `http://${kind}-${place}:2380`;
    const resolve = (wanted: string): Machine | undefined =>
      this.staleRecords.get(wanted) ?? all.find(({ peerUrl }) => peerUrl === wanted);
    const linksOf = (life: Life): Transport => {
      const transport = new Transport({ world, network, resolve }, life, url);
      if (!life.isOver) machine.transport = transport;
      return transport;
    };
    const parts = {
      world,
      plan: settings,
      recorder,
      place,
      memberId: 0n,
      config: { ...configOf(settings, place), initialAdvertisePeerUrls: [url] },
      firstCluster: undefined,
      linksOf,
      questionsOf: (life: Life) => questionsOf(world, network, life, all),
    };
    const listText = (places: readonly number[]): string => this.listText(places.map((one) => all[one]));
    const machine: Machine = new Machine(parts, listText, world.fork(`machine ${place}`));
    machine.wallOffsetMs = EPOCH_MS + this.random.below(CLOCK_SKEW_MS);
    machine.hasAutoJoin = this.plan.hasAutoJoin;
    all.push(machine);
    return machine;
  }
}
