// Each safety check has a situation in which it stops the run before a harm. The same situation is then run without
// that check, and the harm must occur. A new check does not compile until it has its situation here.

import { expect, onTestFinished, test, vi } from "vitest";
import { CHECKS, type Checks } from "./checks.js";
import { type StepName, singleStep } from "./steps.js";
import { Directory } from "./testing/administrator.js";
import { type Outcome, RELEASE, Simulation } from "./testing/simulation.js";
import { ALARM_SETTING, type Box, type Harm } from "./testing/site.js";

interface Situation {
  readonly harm: Harm;
  /** What the error says, or undefined if the run succeeds with the check. */
  readonly error: RegExp | undefined;
  readonly machines: string | undefined;
  play(simulation: Simulation, directory: Directory, at: (host: string) => Box): Promise<Outcome>;
}

const only = (name: StepName, { wanted }: Directory, i: number) => ({
  steps: singleStep(name, [wanted[i]]),
});

/** Records a harm if more than this many members make writes fail. */
async function withAlarmsMax(count: number, { site }: Simulation, run: Promise<Outcome>): Promise<Outcome> {
  const outcome = await run;
  if (site.clusters[0].alarms.length > count) site.harms.push({ kind: "writes", cause: "alarms" });
  return outcome;
}

/** The standby takes over, but the old site comes back with its quorum. */
async function splitSites(simulation: Simulation, standby: Box): Promise<void> {
  simulation.site.fork(standby);
  simulation.site.start(standby);
  await simulation.sleep(5000);
}

const SITUATIONS: Record<keyof Checks, Situation> = {
  noOtherRun: {
    harm: "quorum",
    error: undefined,
    machines: "a b c",
    async play(simulation, directory) {
      for (let delayMs = 0; delayMs < 200; delayMs += 20) {
        directory.setup({ env: { SETTING: `${delayMs}` } });
        const update = (i: number): Promise<Outcome> =>
          simulation.apply(directory, only("update", directory, i));
        await Promise.all([update(0), simulation.sleep(delayMs).then(() => update(1))]);
      }
      return simulation.apply(directory);
    },
  },
  isCurrentCopy: {
    harm: "undone",
    error: /outdated copy/,
    machines: "a",
    async play(simulation, directory, at) {
      const colleague = directory.copy().setup({ env: { OTHER: "1" } });
      await simulation.apply(directory.setup({ env: { SETTING: "1" } }));
      const outcome = await simulation.apply(colleague);
      if (!("SETTING" in at("a").variables)) simulation.site.harms.push({ kind: "undone", cause: "SETTING" });
      return outcome;
    },
  },
  isNamedRight: {
    harm: "undone",
    error: /b is the address of b, and not of c/,
    machines: "a b c",
    async play(simulation, directory) {
      const steps = singleStep("remove", [{ name: "c", host: "b", isStandby: false }]);
      const outcome = await simulation.apply(directory, { steps });
      const { clusters, harms } = simulation.site;
      if (clusters[0].members.length < 3) harms.push({ kind: "undone", cause: "removal" });
      return outcome;
    },
  },
  isNoCopy: {
    harm: "data",
    error: /copy of the data of c, which still runs/,
    machines: "a b c",
    async play(simulation, directory, at) {
      const { site } = simulation;
      site.clone(at("c"), "d");
      const outcome = await simulation.apply(directory.setup({ machines: "a b c=d" }));
      if (site.clusters[0].members[2].peerUrls[0] !== "https://c:2380")
        site.harms.push({
          kind: "data",
          cause: "the copy lacks the writes that its member has acknowledged",
        });
      return outcome;
    },
  },
  oneCluster: {
    harm: "data",
    error: /two clusters/,
    machines: "a b c (s)",
    async play(simulation, directory, at) {
      // The old site has removed the standby, and is taken for the cluster. The new one's member then crashes.
      simulation.site.clusters[0].members.pop();
      await splitSites(simulation, at("s"));
      const onRequest = (_: number, what: string): void => {
        if (what === "check") at("s").process = undefined;
      };
      return simulation.apply(directory, { onRequest });
    },
  },
  notForeign: {
    harm: "foreign",
    error: /migrating-from-etcd\.md/,
    machines: undefined,
    async play(simulation, directory) {
      const box = Object.assign(simulation.site.addBox("a"), { isFromSetup: false, isEnabled: true });
      box.files = new Map([["etcd.env", "ETCD_NAME=default\n"]]);
      simulation.site.fork(box);
      return simulation.apply(directory.setup({ machines: "a" }), { release: RELEASE });
    },
  },
  fitsQuota: {
    harm: "writes",
    error: /would stop all writes/,
    machines: "a b c",
    play: (simulation, directory) =>
      withAlarmsMax(
        0,
        simulation,
        simulation.apply(directory.setup({ env: { ETCD_QUOTA_BACKEND_BYTES: "8192" } })),
      ),
  },
  stillWrites: {
    harm: "writes",
    error: /writes fail since its update/,
    machines: "a b c",
    async play(simulation, directory) {
      await simulation.apply(directory.setup({ env: { [ALARM_SETTING]: "1" } }));
      // A repeated run must not take the alarm for one that its change could cure.
      return withAlarmsMax(1, simulation, simulation.apply(directory));
    },
  },
  keepsData: {
    harm: "second cluster",
    error: /ETCD_DATA_DIR has no data/,
    machines: "a",
    play: (simulation, directory) => simulation.apply(directory.setup({ env: { ETCD_DATA_DIR: "wrong" } })),
  },
  mayRestartReady: {
    harm: "quorum",
    error: /another voter is not healthy/,
    machines: "a b c",
    play(simulation, directory, at) {
      at("c").process = undefined;
      return simulation.apply(directory.setup({ env: { SETTING: "1" } }), only("update", directory, 0));
    },
  },
  mayRestartUnready: {
    harm: "quorum",
    error: /no quorum without this one/,
    machines: "a b c d e",
    play(simulation, directory, at) {
      // The member votes, but has not told systemd yet.
      Object.defineProperty(at("a").process, "isActive", { get: () => false, set: () => {} });
      for (const host of "de") at(host).process = undefined;
      return simulation.apply(directory.setup({ env: { SETTING: "1" } }), only("update", directory, 0));
    },
  },
  mayGoBack: {
    harm: "quorum",
    error: /--back --yes/,
    machines: undefined,
    async play(simulation, directory, at) {
      await simulation.startFormer(directory.setup({ machines: "a b c" }), "3.5", false);
      await simulation.apply(directory, { release: RELEASE });
      simulation.site.powerOff(at("b"));
      return simulation.apply(directory, { steps: directory.stepsBack });
    },
  },
  mayRemoveHealthy: {
    harm: "quorum",
    error: /another voter is not healthy/,
    machines: "a b c",
    play(simulation, directory, at) {
      at("c").process = undefined;
      return simulation.apply(directory, only("remove", directory, 0));
    },
  },
  mayPromote: {
    harm: "quorum",
    error: /another voter is not healthy/,
    machines: "a b c (s)",
    async play(simulation, directory, at) {
      at("c").process = undefined;
      const outcome = await simulation.apply(
        directory.setup({ machines: "a b c s" }),
        only("join", directory, 3),
      );
      // Three of four voters are no safer than two of three, but the new one is now needed too.
      at("s").process = undefined;
      const { site } = simulation;
      if (!site.hasQuorum(site.clusters[0]))
        site.harms.push({ kind: "quorum", cause: "the new voter has failed" });
      return outcome;
    },
  },
  isLearnerUp: {
    harm: "quorum",
    error: /it is down, so it is not promoted/,
    machines: "a (s)",
    play(simulation, directory, at) {
      at("s").process = undefined;
      return simulation.apply(directory.setup({ machines: "a s" }), only("join", directory, 1));
    },
  },
  isLastingOutage: {
    harm: "quorum",
    error: undefined,
    machines: "a b c",
    async play(simulation, directory, at) {
      const { site } = simulation;
      simulation.provide(directory.setup({ machines: "a b d" }));
      site.start(at("c"));
      const onRequest = (): void => {
        if (site.clusters[0].voters.length < 3) site.harms.push({ kind: "quorum", cause: "none may fail" });
      };
      return simulation.apply(directory, { release: RELEASE, onRequest });
    },
  },
  notCorrupt: {
    harm: "data",
    error: /alarm CORRUPT/,
    machines: "a b c",
    async play(simulation, directory, at) {
      const { clusters, harms } = simulation.site;
      clusters[0].alarms.push({ memberId: clusters[0].members[2].id, alarm: "CORRUPT" });
      const outcome = await simulation.apply(
        directory.setup({ env: { SETTING: "1" } }),
        only("update", directory, 0),
      );
      if (at("a").restarts > 0) harms.push({ kind: "data", cause: "a restart on data that may be corrupt" });
      return outcome;
    },
  },
  mayRemoveDown: {
    harm: "quorum",
    error: /no quorum without this one/,
    machines: "a b c",
    play(simulation, directory, at) {
      at("b").isVisible = false;
      simulation.site.powerOff(at("c"));
      return simulation.apply(directory.setup({ machines: "a" }));
    },
  },
  isOnlyVoter: {
    harm: "quorum",
    error: /may be a voter too/,
    machines: "a",
    async play(simulation, directory, at) {
      simulation.provide(directory.setup({ machines: "a b c" }));
      const steps = directory.goal().steps.filter(({ name }) => name === "check" || name === "join");
      await simulation.apply(directory, { release: RELEASE, steps });
      at("c").process = undefined;
      for (const host of "ab") at(host).isVisible = false;
      return simulation.apply(directory);
    },
  },
  isIdle: {
    harm: "quorum",
    error: /may belong to a second cluster/,
    machines: "a b c (s)",
    async play(simulation, directory, at) {
      await splitSites(simulation, at("s"));
      for (const host of "abc") at(host).isVisible = false;
      return simulation.apply(directory.setup({ machines: "s" }));
    },
  },
  isVacant: {
    harm: "second cluster",
    error: /so that there will not be two/,
    machines: undefined,
    async play(simulation, directory, at) {
      simulation.provide(directory.setup({ machines: "a" }));
      const steps = directory.goal().steps.filter(({ name }) => name !== "finish");
      await simulation.apply(directory, { release: RELEASE, steps });
      at("a").process = undefined;
      simulation.provide(directory.setup({ machines: "b" }));
      return simulation.apply(directory, { release: RELEASE });
    },
  },
  isStopped: {
    harm: "second cluster",
    error: /is running, so nothing is restored/,
    machines: "a b c",
    play(simulation, directory, at) {
      at("a").process = undefined;
      for (const host of "bc") at(host).isVisible = false;
      return simulation.apply(directory, only("restore", directory, 0));
    },
  },
};

/** Further callers of a check, which reach it by another way. */
const FURTHER: [keyof Checks, Situation][] = [
  [
    "keepsData",
    {
      ...SITUATIONS.keepsData,
      play(simulation, directory, at) {
        at("a").process = undefined;
        return SITUATIONS.keepsData.play(simulation, directory, at);
      },
    },
  ],
  [
    "mayRemoveDown",
    {
      ...SITUATIONS.mayRemoveDown,
      machines: "a b c d e",
      play(simulation, directory, at) {
        // The member that seems to have lost its data is the third that runs.
        simulation.site.sshAliases.set("c", simulation.site.addBox("elsewhere"));
        at("c").isVisible = false;
        for (const host of "de") at(host).process = undefined;
        return simulation.apply(directory, only("repair", directory, 2));
      },
    },
  ],
  [
    "mayRestartReady",
    {
      ...SITUATIONS.mayRestartReady,
      play(simulation, directory, at) {
        at("c").process = undefined;
        at("a").hosts.push("a2");
        return simulation.apply(directory.setup({ machines: "a=a2 b c" }), only("move", directory, 0));
      },
    },
  ],
];
const ALL = [...Object.entries(SITUATIONS), ...FURTHER];

async function play(situation: Situation, checks: Checks): Promise<Outcome & { harms: Harm[] }> {
  const simulation = new Simulation(1, checks);
  const { site } = simulation;
  const directory = new Directory();
  const { machines } = situation;
  if (machines !== undefined) await simulation.drive(simulation.install(directory.setup({ machines })));
  const outcome = await simulation.drive(situation.play(simulation, directory, (host) => site.boxAt(host)!));
  return { ...outcome, harms: site.harms.map(({ kind }) => kind) };
}

test.each(ALL)("%s prevents a harm", async (_, situation) => {
  const error = situation.error === undefined ? "" : expect.stringMatching(situation.error);
  expect(await play(situation, CHECKS)).toMatchObject({ harms: [], error });
});

test.each(ALL)("without %s, the simulation finds that harm", async (name, situation) => {
  const { harms } = await play(situation, { ...CHECKS, [name]: () => undefined });
  expect(harms).toContain(situation.harm);
});

test.each(ALL)("if %s stops a run before its first change, it stops a dry run too", async (_, situation) => {
  const apply = Simulation.prototype.apply;
  const errors: Record<"dry" | "real", string[]> = { dry: [], real: [] };
  const spy = vi.spyOn(Simulation.prototype, "apply");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: Simulation, directory, options) {
    const { changes } = this.site;
    const before = changes.length;
    const dry = await apply.call(this, directory, { ...options, isDryRun: true });
    const real = await apply.call(this, directory, options);
    // A dry run only names a question, because it cannot know the answer.
    if (changes.length === before && !dry.output.includes("would ask")) {
      errors.dry.push(dry.error);
      errors.real.push(real.error);
    }
    return real;
  });
  await play(situation, CHECKS);
  expect(errors.dry).toEqual(errors.real);
});
