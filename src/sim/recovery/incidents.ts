// What goes wrong, and what the operator does about it. Each incident begins with a healthy cluster, and
// `Site.recover` ends it. An incident sets `mayFork` or `atRisk` only where the manual says that writes are lost.

import { around, type IncidentKind, pick } from "../plan.js";
import { lostQuorum } from "./lost-quorum.js";
import type { Machine } from "./machine.js";
import { restoreCluster, restoreOneMember } from "./restore.js";
import type { Site } from "./site.js";
import { copyOf, emptyVolume, type Volume } from "./volume.js";

/** Long enough for the members to act on a state, if they wrongly do. */
const STALL_MS = 5000;

export const INCIDENTS: Readonly<Record<IncidentKind, (site: Site) => Promise<void>>> = {
  "stray volume": strayVolume,
  "old copy of the first member": oldCopyOfFirst,
  "swapped volumes": swappedVolumes,
  "cloned volumes": clonedVolumes,
  "moved member": movedMember,
  "shrink with an empty disk": shrinkWithEmptyDisk,
  "late volumes": lateVolumes,
  restore: restoreCluster,
  "forced new cluster": forcedNewCluster,
  "lost quorum": lostQuorum,
  "restore of one member": restoreOneMember,
};

/** One member is rolled back, or gets a volume of another member or of an earlier cluster. */
async function strayVolume(site: Site): Promise<void> {
  await resize(site, 3);
  const { random } = site;
  site.shelf.push(copyOf(pick(random, site.listed).volume));
  await site.wait(around(random, 2000));
  await startWith(site, pick(random, site.listed), copyOf(pick(random, site.shelf)));
}

async function oldCopyOfFirst(site: Site): Promise<void> {
  await resize(site, 1);
  const [first] = site.listed;
  const copy = copyOf(first.volume);
  await resize(site, 3);
  await startWith(site, first, copy);
}

async function startWith(site: Site, machine: Machine, volume: Volume): Promise<void> {
  const { random } = site;
  site.replaceVolume(machine, volume);
  const isolatedMs = pick(random, [0, 0, 2000, 8000]);
  site.recorder.fault(
    "volume",
    `of m${machine.place} ends in ${volume.last?.key}; isolated for ${isolatedMs} ms`,
  );
  site.isolate(machine, isolatedMs);
  if (random.below(3) === 0)
    machine.disk.fault = { countdown: 1 + random.below(60), kind: "power loss", lasts: false };
  machine.turnOn();
  await site.wait(isolatedMs);
  // A member that starts has no leader yet, and is most likely to believe the stray one.
  const restarting = shuffled(site).filter((other) => other !== machine && random.below(4) === 0);
  await site.wait(random.below(500));
  for (const other of restarting) other.turnOff();
  for (const other of restarting) other.turnOn();
}

/** Two or three members get each other's volumes, and get their own back if that does not work. */
async function swappedVolumes(site: Site): Promise<void> {
  await resize(site, 3);
  const machines = shuffled(site).slice(site.random.below(2));
  const rotate = (order: readonly Machine[]): void => {
    const volumes = order.map((machine) => machine.attach(emptyVolume()));
    for (const [i, machine] of order.entries()) {
      site.replaceVolume(machine, volumes[(i + 1) % order.length]);
      machine.turnOn();
    }
  };
  rotate(machines);
  if (!(await site.heals(2 * STALL_MS))) rotate(machines.toReversed());
}

/** A cluster of one grows with machines that were made from a copy of its disk. */
async function clonedVolumes(site: Site): Promise<void> {
  await resize(site, 1);
  const [first] = site.listed;
  const clones = site.machines.filter((machine) => machine !== first).slice(0, 2);
  for (const clone of clones) site.replaceVolume(clone, copyOf(first.volume));
  list(site, [first, ...clones]);
  await site.roll(shuffled(site));
}

/** A member moves to another address with its volume, and is later down for long enough to need a snapshot. */
async function movedMember(site: Site): Promise<void> {
  await resize(site, 3);
  const { random, spare } = site;
  const [moved, ...staying] = shuffled(site);
  site.replaceVolume(spare, moved.attach(emptyVolume()));
  if (random.below(2) === 0) {
    const { name } = spare;
    spare.configure({ name: moved.name });
    moved.configure({ name });
  }
  list(site, [...staying, spare]);
  await site.roll([spare, ...staying]);
  await site.recover();
  spare.turnOff();
  await site.wait(8000);
  spare.turnOn();
}

/** All three restart with the list of one, and the member that should stay comes back without its volume. */
async function shrinkWithEmptyDisk(site: Site): Promise<void> {
  await resize(site, 3);
  const three = site.listed;
  const [first, ...others] = three;
  site.replaceVolume(first);
  site.setList([first], three);
  await site.roll(others);
  // Until the others reach it, nothing tells it from the only member of a new cluster.
  const isolatedMs = pick(site.random, [0, 3000, 6000]);
  site.isolate(first, isolatedMs);
  first.isLocationLate = site.random.below(2) === 0;
  site.clients.atRisk.add(first);
  first.turnOn();
  await site.wait(isolatedMs + 3000);
  site.clients.atRisk.clear();
  await site.wait(3000);
  site.setList(three);
  await site.roll(three);
}

/** All machines start without their volumes, and bootstrap an empty cluster. The volumes return later. */
async function lateVolumes(site: Site): Promise<void> {
  const { random, ledger, plan } = site;
  if (random.below(4) !== 0) await resize(site, 3);
  const machines = shuffled(site);
  const volumes = machines.map((machine) => site.replaceVolume(machine));
  ledger.mayFork = true;
  for (const machine of machines) {
    machine.isLocationLate = true;
    machine.turnOn();
  }
  await site.recover();
  await site.wait(
    random.below(3) === 0 ? (plan.backupKeep + 1) * plan.backupIntervalMs : around(random, 1000),
  );
  if (machines.length === 3 && random.below(4) === 0) return startWith(site, machines[0], volumes[0]);
  // A quorum of the old volumes is the old cluster again. The rest follows later, or never.
  const quorum = Math.floor(machines.length / 2) + 1;
  for (const [i, machine] of machines.entries()) {
    if (i < quorum) site.replaceVolume(machine, volumes[i]);
    machine.isDisturbed = i >= quorum;
  }
  ledger.mayFork = true;
  for (const machine of machines) machine.turnOn();
  if (machines.length === 1 || random.below(2) === 0) return;
  await site.wait(STALL_MS);
  site.replaceVolume(machines[2], volumes[2]);
  machines[2].turnOn();
}

/** Two members are lost. The survivor is started with --force-new-cluster, and the flag stays for some restarts. */
async function forcedNewCluster(site: Site): Promise<void> {
  const { random } = site;
  if (random.below(3) !== 0) await resize(site, 3);
  await site.wait(random.below(2) * site.plan.backupIntervalMs);
  const [survivor, ...lost] = shuffled(site);
  const volumes = lost.map((machine) => site.replaceVolume(machine));
  site.ledger.mayFork = true;
  survivor.configure({ forceNewCluster: true });
  for (let starts = pick(random, [1, 2, 5]); starts > 0; starts--) {
    await site.roll([survivor]);
    await site.wait(1000 + random.below(500));
  }
  survivor.configure({ forceNewCluster: false });
  // The flag may also return when the others have joined. The member must then refuse to start.
  const isForgotten = lost.length > 0 && random.below(3) === 0;
  await site.roll([survivor]);
  if (lost.length > 0 && random.below(2) === 0) site.replaceVolume(lost[0], volumes[0]);
  for (const machine of lost) machine.turnOn();
  if (!isForgotten) return;
  await site.recover();
  survivor.isDisturbed = true;
  survivor.configure({ forceNewCluster: true });
  await site.roll([survivor]);
  survivor.configure({ forceNewCluster: false });
  await site.roll([survivor]);
}

/** Grows or shrinks the cluster as the manual says. */
export async function resize(site: Site, size: 1 | 3): Promise<void> {
  const before = site.listed;
  if (before.length === size) return;
  site.recorder.fault("resize", `to ${size}`);
  const added = site.machines.filter((machine) => !before.includes(machine)).slice(0, size - 1);
  list(site, [before[0], ...added]);
  site.setList(site.listed, before);
  for (const machine of added) {
    site.replaceVolume(machine);
    machine.turnOn();
  }
  for (const machine of before.slice(1)) machine.isDisturbed = true;
  await site.roll(before.toReversed());
  await site.recover();
  // Until the last removal is durable, the remaining voter needs the removed one after a power loss, as in etcd.
  if (size === 1) await site.wait(1000);
}

function list(site: Site, machines: readonly Machine[]): void {
  site.listed = machines;
  site.setList(machines);
}

function shuffled({ listed, random }: Site): Machine[] {
  const left = [...listed];
  return listed.map(() => left.splice(random.below(left.length), 1)[0]);
}
