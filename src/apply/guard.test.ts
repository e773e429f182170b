// The steps propose several actions together, so one condition of the guard can hide the lack of another. Here a careless
// step proposes each action alone, on a simulated cluster. checks.test.ts shows the harm that each check prevents.

import { expect, test } from "vitest";
import { CHECKS, type Checks } from "./checks.js";
import { guarded } from "./guard.js";
import type { Operation } from "./ports.js";
import { type StepName, singleStep } from "./steps.js";
import { Directory } from "./testing/administrator.js";
import { Simulation } from "./testing/simulation.js";
import type { Box, Site } from "./testing/site.js";
import { type Action, act, after, fail, type Turn } from "./turn.js";

/** The states of the machine a, of "a b c (s)". */
const STATES = {
  ready: () => {},
  "the standby": () => {},
  stopped: (box: Box) => Object.assign(box, { process: undefined }),
  unready: (box: Box) => Object.defineProperty(box.process, "isActive", { get: () => false, set: () => {} }),
  "without its address": (box: Box, site: Site) => {
    box.hosts = [];
    site.sshAliases.set("a", box);
  },
  "no member": (box: Box, site: Site) => {
    site.clusters[0].members.shift();
    // It has not learnt of its removal yet.
    const { process } = box;
    Object.defineProperty(box, "process", { get: () => process, set: () => {} });
  },
  moving: (box: Box) => box.hosts.push("a2"),
  "ready without a quorum": (_: Box, site: Site) => {
    for (const box of site.boxes) box.isVisible = false;
  },
  "stopped without a quorum": (_: Box, site: Site) => {
    for (const box of site.boxes) box.process = undefined;
  },
};
type State = keyof typeof STATES;

async function turnIn(state: State): Promise<Turn> {
  const turns: Turn[] = [];
  const noOtherRun: Checks["noOtherRun"] = (turn) => void turns.push(turn);
  const simulation = new Simulation(1, { ...CHECKS, noOtherRun });
  const directory = await simulation.drive(
    simulation.install(new Directory().setup({ machines: "a b c (s)" })),
  );
  STATES[state](simulation.site.boxes[0], simulation.site);
  if (state === "moving") directory.setup({ machines: "a=a2 b c (s)" });
  turns.length = 0;
  const steps = singleStep("vacant", [directory.wanted[state === "the standby" ? 3 : 0]]);
  await simulation.drive(simulation.apply(directory, { steps, isDryRun: true }));
  return turns[0];
}

function actionOf(kind: string, { place, facts }: Turn): Action {
  const id = facts.members.find(({ name }) => name === place.name)?.id ?? 0n;
  if (kind === "remove" || kind === "promote" || kind === "moveLeader" || kind === "setPeerUrls")
    return { on: "cluster", via: "", change: { kind, id, peerUrls: [] } };
  return { on: "machine", host: place.host, operation: { kind } as Operation };
}

test.each<[string, State, (keyof Checks)[], StepName?]>([
  ["stop", "ready", ["isIdle"]],
  ["restore", "stopped", ["isStopped"]],
  ["install", "ready", ["isNoCopy", "keepsData"]],
  ["start", "stopped", []],
  ["restart", "ready", ["notCorrupt", "mayRestartReady"]],
  ["restart", "ready", ["notCorrupt", "mayGoBack"], "revert"],
  ["restart", "moving", ["notCorrupt", "mayRestartReady"]],
  ["restart", "unready", ["mayRestartUnready"]],
  ["restart", "ready without a quorum", ["isOnlyVoter"]],
  ["restart", "stopped without a quorum", []],
  ["restart", "stopped", []],
  ["restart", "without its address", []],
  ["restart", "no member", []],
  ["restart", "the standby", []],
  ["setPeerUrls", "moving", ["notCorrupt", "mayRestartReady"]],
  ["moveLeader", "ready", []],
  ["promote", "the standby", ["isLearnerUp", "mayPromote"]],
  ["remove", "ready", ["mayRemoveHealthy"]],
  ["remove", "stopped", ["isLastingOutage", "mayRemoveDown"]],
  ["remove", "the standby", []],
  ["remove", "no member", []],
])("%s on a machine that is %s needs exactly %j", async (kind, state, needed, step = "update") => {
  const turn = { ...(await turnIn(state)), step };
  const proposal = act(undefined, actionOf(kind, turn));
  const names = Object.keys(CHECKS);
  for (const decision of [proposal, after(act(undefined, { on: "directory" }), proposal)]) {
    const isStoppedBy = (name: string): boolean => {
      const checks = names.map((one) => [one, () => (one === name ? fail(name) : undefined)]);
      return guarded(decision, turn, Object.fromEntries(checks)).kind === "wait";
    };
    expect(new Set(names.filter(isStoppedBy))).toEqual(new Set(needed));
  }
});
