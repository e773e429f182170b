// Adoption and its way back, on the model. The suite adoption runs them on real machines.

import { expect, test } from "vitest";
import { stepsBack } from "./steps.js";
import { Directory } from "./testing/administrator.js";
import { death } from "./testing/death.js";
import { type Outcome, RELEASE, type RunOptions, Simulation } from "./testing/simulation.js";
import { BAD_PACKAGE, type Box, GO, type Site } from "./testing/site.js";

const YES = { release: RELEASE, agrees: true };

async function former({ machines = "a b c", version = "3.5", seed = 1 } = {}) {
  const simulation = new Simulation(seed);
  const directory = new Directory().setup({ machines });
  await simulation.drive(simulation.startFormer(directory, version, seed % 2 === 0));
  const { site } = simulation;
  const apply = (options: RunOptions): Promise<Outcome> =>
    simulation.drive(simulation.apply(directory, options));
  const back = { steps: stepsBack(directory.wanted), agrees: true };
  /** The machines on which the Go etcd serves. */
  const withGo = (): string =>
    site.boxes
      .flatMap(({ process, hosts }) => (process?.release === GO && process.isActive ? hosts : []))
      .join("");
  return { simulation, directory, site, apply, back, withGo };
}

test("it asks before the last Go member, and the result is an ordinary cluster", async () => {
  const { simulation, directory, site, apply, withGo } = await former();
  const dry = await apply({ ...YES, isDryRun: true });
  expect({ ...dry, changes: site.changes }).toMatchObject({
    output: expect.stringMatching(/Ansible.*patronictl pause/s),
    error: "",
    changes: [],
  });
  expect({ ...(await apply({ release: RELEASE })), go: withGo() }).toMatchObject({
    error: expect.stringContaining("--yes"),
    go: "c",
  });
  expect(await apply(YES)).toMatchObject({ result: "finished" });
  expect(site.boxes.map(({ restarts }) => restarts)).toEqual([1, 1, 1]);
  simulation.provide(directory.setup({ machines: "a b d (s)" }));
  expect(await apply({ release: RELEASE })).toMatchObject({ result: "finished" });
  expect([...simulation.differences(directory), ...site.harms]).toEqual([]);
  expect((await apply({ steps: stepsBack(directory.wanted), agrees: true })).error).toContain(
    "no longer fit",
  );
});

test.each<[string, (site: Site, directory: Directory) => unknown]>([
  ["is not healthy", (site) => Object.assign(site.boxes[2], { process: undefined })],
  ["has other members", (site) => site.clusters[0].members.splice(2)],
  ["hashes differ", (site) => Object.assign(site.clusters[0], { hasDiverged: true })],
  ["has no data", (_, directory) => directory.setup({ env: { ETCD_DATA_DIR: "wrong" } })],
  ["would be replaced", (site) => Object.assign(site.boxes[2], { files: new Map([["ca.pem", "other"]]) })],
])("a run and a dry run change nothing if the error says %j", async (problem, damage) => {
  const { directory, site, apply } = await former();
  damage(site, directory);
  for (const isDryRun of [true, false]) expect((await apply({ ...YES, isDryRun })).error).toContain(problem);
  expect(site.changes).toEqual([]);
});

test("it stops at the first member whose data differs", async () => {
  const { site, apply, withGo } = await former();
  const onRequest = (_: number, what: string): void => {
    site.clusters[0].hasDiverged ||= what === "restart";
  };
  expect({ ...(await apply({ ...YES, onRequest })), go: withGo() }).toMatchObject({
    error: expect.stringContaining("hashes differ"),
    go: "bc",
  });
});

test.each(["a", "a b", "a b c"])(
  "the cluster %s goes back after its first member has not started",
  async (machines) => {
    const { site, apply, back, withGo } = await former({ machines });
    expect(await apply({ ...YES, release: BAD_PACKAGE })).toMatchObject({ result: "failed" });
    expect({ ...(await apply(back)), go: withGo(), harms: site.harms }).toMatchObject({
      error: "",
      go: machines.replaceAll(" ", ""),
      harms: [],
    });
  },
);

test("the way back stops all members only after the last Go member, and only if the operator agrees", async () => {
  const { apply, back, withGo } = await former();
  await apply({ release: RELEASE });
  expect({ ...(await apply({ ...back, agrees: false })), go: withGo() }).toMatchObject({
    error: "",
    go: "abc",
  });
  await apply(YES);
  expect({ ...(await apply({ ...back, agrees: false })), go: withGo() }).toMatchObject({
    error: expect.stringContaining("--back --yes"),
    go: "",
  });
});

test.each<[string, RunOptions | undefined, "ahead" | "back"]>([
  ["an adoption", undefined, "ahead"],
  ["the way back from halfway", { release: RELEASE }, "back"],
  ["the way back from the end", YES, "back"],
])(
  "%s that is interrupted at any request keeps the quorum and the way back, and can be finished",
  async (_, before, direction) => {
    const faults: string[] = [];
    for (let request = 1, isOver = false; !isOver; request++) {
      const { simulation, directory, site, apply, back, withGo } = await former({ seed: request });
      const { random } = simulation;
      if (before !== undefined) await apply(before);
      const options = direction === "ahead" ? YES : back;
      const fault = ["none", "death", "second run"][request % 3];
      const victim: Box = site.boxes[random.below(3)];
      const killedAt = await nthChange(request, before, direction);
      isOver = killedAt === undefined;
      const onRequest = fault === "death" ? death(site, victim, 1 + random.below(killedAt ?? 100)) : () => {};
      const other =
        fault === "second run" &&
        simulation.sleep(random.below(3000)).then(() => simulation.apply(directory.copy(), options));
      await simulation.drive(
        Promise.all([
          simulation.apply(directory, { ...options, onRequest, ...(killedAt && { killedAt }) }),
          other,
        ]),
      );
      onRequest(0, "");
      onRequest(0, "probe");
      if (!victim.isUp) site.powerOn(victim);
      await simulation.drive(simulation.sleep(5000));
      const isFinishedFirst = direction === "ahead" && random.below(2) === 0;
      const errors = isFinishedFirst ? [(await apply(YES)).error, ...simulation.differences(directory)] : [];
      errors.push((await apply(back)).error, ...site.harms.map(({ kind, cause }) => `${kind}: ${cause}`));
      if (withGo() !== "abc") errors.push(`the Go etcd runs on ${withGo()}`);
      faults.push(...errors.filter(Boolean).map((error) => `${request}, ${fault}: ${error}`));
    }
    expect(faults).toEqual([]);
  },
  120_000,
);

const CHANGES = new Map<string, number[]>();

/** Returns the number of a request that changes something. Each comes three times, for the three kinds of fault. */
async function nthChange(
  n: number,
  before: RunOptions | undefined,
  direction: string,
): Promise<number | undefined> {
  const key = JSON.stringify([before, direction]);
  if (!CHANGES.has(key)) {
    const { apply, back } = await former();
    if (before !== undefined) await apply(before);
    const numbers: number[] = [];
    const onRequest = (count: number, what: string): void => {
      if (!["probe", "inspect", "connect", "check", "survey"].includes(what)) numbers.push(count);
    };
    await apply({ ...(direction === "ahead" ? YES : back), onRequest });
    CHANGES.set(key, numbers);
  }
  return CHANGES.get(key)?.[Math.floor((n - 1) / 3)];
}
