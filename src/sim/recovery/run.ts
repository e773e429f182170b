// Runs one seed of a cluster with --auto-join and backups: it bootstraps, possibly beside another cluster, and
// then goes through the incidents of its plan. DESIGN.md lists the promises that are checked.

import { errorText } from "#base";
import type { Plan, RecoveryPlan } from "../plan.js";
import type { RunResult } from "../run-result.js";
import { Trace } from "../trace.js";
import { World } from "../world.js";
import { INCIDENTS } from "./incidents.js";
import { RunEnded, Site } from "./site.js";

export async function runRecovery(
  plan: Plan,
  recovery: RecoveryPlan,
  isVerbose: boolean,
): Promise<RunResult> {
  const world = new World(plan.seed, new Trace(isVerbose));
  const site = new Site(world, plan, recovery);
  const { recorder } = site;
  const faultNumbers = [...recovery.incidents.keys()].filter((number) => !plan.skipFaults.includes(number));
  let during = "the bootstrap";
  try {
    await bootstrap(site, plan.members);
    for (const number of faultNumbers) {
      during = recovery.incidents[number];
      recorder.fault(during, "begins");
      await INCIDENTS[recovery.incidents[number]](site);
      await site.recover();
    }
    during = "the run";
    for (const location of site.locations) location.checkRemovals();
  } catch (error) {
    if (!(error instanceof RunEnded))
      recorder.violate("exception", errorText(error), error instanceof Error ? error.stack : undefined);
  }
  const { faults } = recorder.history;
  return {
    seed: plan.seed,
    plan,
    traceHash: world.trace.hash,
    violations: recorder.violations.map((one) => ({ ...one, message: `in ${during}: ${one.message}` })),
    isChecked: recorder.violations.length === 0,
    statistics: {
      simulatedMs: world.now,
      events: world.events,
      operations: site.clients.sent.length,
      faults: faults.length,
      faultKinds: new Set(faults.map(({ kind }) => kind)).size,
      shortcuts: recorder.shortcuts,
    },
    faultNumbers,
    lines: world.trace.lines,
  };
}

async function bootstrap(site: Site, members: number): Promise<void> {
  const { neighbor } = site.plan;
  site.listed = site.machines.slice(0, members);
  site.setList(site.listed);
  if (neighbor === "has a stale address") await inheritAddress(site);
  for (const machine of site.listed) machine.turnOn();
  if (neighbor === "has a stale address") {
    await site.wait(6000);
    site.staleRecords.clear();
    site.neighbors[0].turnOff();
  }
  if (neighbor === "shares the location") await shareLocation(site);
  await site.recover();
}

/** Another cluster loses a machine, and its DNS record now points to one of this cluster. */
async function inheritAddress(site: Site): Promise<void> {
  const { neighbors, listed, random } = site;
  site.setList(neighbors);
  for (const machine of neighbors) machine.turnOn();
  await site.wait(20_000, () => neighbors.every(({ isServing }) => isServing));
  neighbors[1].turnOff();
  site.staleRecords.set(neighbors[1].peerUrl, listed[random.below(listed.length)]);
}

/** A cluster of one gets the same backup location once both run. */
async function shareLocation(site: Site): Promise<void> {
  const [neighbor] = site.neighbors;
  site.setList([neighbor]);
  neighbor.turnOn();
  await site.recover();
  await site.wait(20_000, () => neighbor.isServing);
  site.enableBackups(neighbor);
  await site.roll([neighbor]);
}
