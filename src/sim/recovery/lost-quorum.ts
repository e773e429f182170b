// Two of three members are lost, and the operator runs the code of `etcdutl recover` on the third, which may lag.
// The command may be killed or lose power at any disk operation. The former members are not fenced: they
// restart at any moment, on their own disks, on old copies or on empty ones. It checks that
//
//   atomic recovery      after an interruption, the member starts either as it was or fully recovered,
//   repeated recovery    running the command again changes nothing,
//   one cluster          once all can reach each other, only the survivor's cluster serves, with its data,
//   remembered removal   and a former member that has learned of its removal never serves again.

import { listForRecovery, type Recovery, recoverMember } from "#backup";
import { dataDirOf } from "#config";
import { RemovedError } from "#server";
import { EventKind } from "../event-queue.js";
import { pick } from "../plan.js";
import { includes } from "./ledger.js";
import type { Machine } from "./machine.js";
import { MemoryStore } from "./memory-store.js";
import type { Site } from "./site.js";
import { copyOf, emptyVolume, type Volume } from "./volume.js";

const BUMP = 1_000_000;
/** For this long, the former members restart. */
const UNREST_MS = 12_000;
/** Enough for a supervisor to restart a member, and for that one to win an election or to reach its peers. */
const SETTLE_MS = 7000;
/** A recovery changes the disk a little less often than this. */
const DISK_OPERATIONS = 130;

export async function lostQuorum(site: Site): Promise<void> {
  const { clients, listed, random, world } = site;
  await site.wait(10_000, () => listed.every(({ server }) => server?.history.current));
  const survivor = pick(random, listed);
  const former = listed.filter((machine) => machine !== survivor);
  const copies = former.map(({ volume }) => copyOf(volume));
  await site.wait(random.below(2000));
  const [had, lagMs] = [survivor.last, pick(random, [500, 500, 4000, 12_000])];
  site.isolate(survivor, lagMs);
  await site.wait(lagMs);
  for (const machine of listed) machine.turnOff();
  site.ledger.mayRepeat = new Set(clients.late);
  const endMs = world.now + UNREST_MS;
  const disks = pick(random, [["own"], ["empty"], ["own", "old", "empty"]] as const);
  for (const [i, machine] of former.entries()) {
    const volumes = { own: copyOf(machine.volume), old: copies[i], empty: emptyVolume() };
    keepRestarting(site, machine, () => copyOf(volumes[pick(random, disks)]));
  }
  await site.wait(random.below(4000));
  site.ledger.mayFork = true;
  await recoverSurvivor(site, survivor);
  do {
    survivor.turnOff();
    await site.wait(random.below(4000));
    survivor.turnOn();
    await site.wait(random.below(6000));
  } while (world.now < endMs);

  for (const machine of former) machine.turnOn();
  await site.wait(SETTLE_MS);
  if (!(await site.wait(SETTLE_MS, () => survivor.isServing && includes(survivor.last, had))))
    site.fail("one cluster", `the survivor does not serve ${had?.key}`);
  const historyOf = ({ server }: Machine): string | undefined => server?.history.current?.id;
  const rival = former.find((machine) => machine.isServing && historyOf(machine) !== historyOf(survivor));
  if (rival !== undefined) site.fail("one cluster", `m${rival.place} serves beside the survivor`);
  if (!survivor.hasAutoJoin) await checkRemembered(site, survivor, former);
  clients.atRisk.clear();
}

function keepRestarting(site: Site, machine: Machine, nextVolume: () => Volume): void {
  const { random, recorder, world } = site;
  const { memberId } = machine;
  site.replaceVolume(machine, nextVolume());
  site.clients.atRisk.add(machine);
  machine.location = undefined;
  const restart = (): void => {
    // It has joined the recovered cluster, which must not lose its quorum too.
    if (machine.memberId !== memberId) return;
    if (random.below(2) === 0) machine.attach(nextVolume());
    else machine.turnOff();
    recorder.fault("former member", `m${machine.place} starts with ${machine.last?.key ?? "nothing"}`);
    machine.turnOn();
  };
  for (let left = 1 + random.below(3); left > 0; left--)
    world.after(random.below(UNREST_MS), EventKind.Operator, restart);
}

async function recoverSurvivor(site: Site, survivor: Machine): Promise<void> {
  const { random } = site;
  for (let left = random.below(3); left > 0; left--) {
    const kind = pick(random, ["crash", "power loss"] as const);
    survivor.disk.fault = { countdown: 1 + random.below(DISK_OPERATIONS), kind, lasts: false };
    await runCommand(site, survivor);
    survivor.disk.fault = undefined;
    if (random.below(2) === 0) await checkAtomic(site, survivor);
  }
  const { revision = 0 } = (await runCommand(site, survivor)) ?? {};
  if (Math.floor(revision / BUMP) !== 1) site.fail("repeated recovery", `the revision is ${revision}`);
}

/** Resolves to undefined if the command is killed. */
async function runCommand(site: Site, machine: Machine): Promise<Recovery | undefined> {
  const { location } = machine;
  const store = location?.backups().length ? new MemoryStore(new Map(location.files)) : undefined;
  let recovery: Recovery | undefined;
  machine.runTool(async (config, ports) => {
    // The operator does not stop the former members, and overrides the objections instead.
    const options = { dataDir: dataDirOf(config), walDir: "", bumpRevision: BUMP, isForced: true };
    recovery = await recoverMember(options, {
      ...ports,
      backups: store && (await listForRecovery(store, [])),
    });
  });
  if (!(await site.wait(60_000, () => machine.life === undefined)))
    site.fail("recovery", "the command hangs");
  site.recorder.fault(
    "recover",
    recovery ? `${recovery.outcome}; ${recovery.facts.entriesFromArchive} archived entries` : "killed",
  );
  return recovery;
}

async function checkAtomic(site: Site, survivor: Machine): Promise<void> {
  site.isolate(survivor, 3000);
  survivor.turnOn();
  await site.wait(3000, () => survivor.server !== undefined);
  const { history, state } = survivor.server ?? site.fail("atomic recovery", "the member does not start");
  const effects = [
    state.members.list().length === 1,
    state.store.currentRevision > BUMP,
    history.current?.cause === "force-new-cluster",
  ];
  if (new Set(effects).size > 1)
    site.fail("atomic recovery", `alone, revision raised, new history: ${effects}`);
  survivor.turnOff();
}

/** With --auto-join, the former members have joined by now. Without it, the operator finally turns them off. */
async function checkRemembered(site: Site, survivor: Machine, former: readonly Machine[]): Promise<void> {
  const told = former.filter(({ complaints }) => complaints.has(new RemovedError().message));
  survivor.turnOff();
  if (await site.wait(SETTLE_MS, () => told.some(({ isServing }) => isServing)))
    site.fail("remembered removal", "a former member serves again while the survivor is down");
  for (const machine of former) machine.turnOff();
  site.listed = [survivor];
  survivor.turnOn();
}
