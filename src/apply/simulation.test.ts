// Random changes under random faults. A failure names its seed, and SEEDS=N or SEEDS=FROM-TO runs other ones.

import { expect, test } from "vitest";
import type { Random } from "#base";
import { type Change, Directory } from "./testing/administrator.js";
import { death } from "./testing/death.js";
import { RELEASE, Simulation } from "./testing/simulation.js";
import type { Site } from "./testing/site.js";

const [FIRST_SEED, LAST_SEED = FIRST_SEED] = (process.env["SEEDS"] ?? "1-40").split("-").map(Number);
const CHANGES = 4;
const FAULTY_RUNS = 3;
/** About as many requests as a long run makes. */
const REQUESTS = 400;

const pick = <T>(random: Random, items: readonly T[]): T => items[random.below(items.length)];

function randomMachines(random: Random, directory: Directory): string {
  const names = [..."abcdefg"].map((name) => ({ name, key: random.float() })).sort((x, y) => x.key - y.key);
  const [voters, standbys] = [pick(random, [1, 2, 3, 3, 3, 5]), random.below(2)];
  return names
    .slice(0, voters + standbys)
    .map(({ name }) => `${name}=${directory.wanted.find((one) => one.name === name)?.host ?? name}`)
    .map((word, i) => (i < voters ? word : `(${word})`))
    .join(" ");
}

/** Draws a change, and does to the machines what precedes it. */
function drawChange({ random, site }: Simulation, directory: Directory, round: number): Change {
  const { wanted } = directory;
  const member = pick(random, wanted);
  const box = site.boxAt(member.host)!;
  const voters = wanted.filter(({ isStandby }) => !isStandby).length;
  const isExpendable = member.isStandby || voters > 2;
  const kind = pick(random, ["machines", "machines", "machines", "setting", "CAs", "move", "rebuild"]);
  if (kind === "machines") return { machines: randomMachines(random, directory) };
  if (kind === "CAs") return { cas: [`CA ${round}`] };
  if (kind === "rebuild" && isExpendable) {
    site.powerOff(box);
    site.boxes.splice(site.boxes.indexOf(box), 1);
    return {};
  }
  if (kind === "move" && (isExpendable || voters === 1)) {
    const host = `${member.name}${round}`;
    box.hosts = random.below(2) === 0 ? [host] : [...box.hosts, host];
    const words = wanted.map((one) => `${one.name}=${one === member ? host : one.host}`);
    return { machines: words.map((word, i) => (wanted[i].isStandby ? `(${word})` : word)).join(" ") };
  }
  return { env: { SETTING: `${round}` } };
}

/** A sole voter that has lost its address cannot be replaced before it has moved. */
function isMoving({ record }: Directory): boolean {
  return (
    record?.begun.some(({ name, host }) =>
      record.applied.some((one) => one.name === name && one.host !== host),
    ) === true
  );
}

/** How the plan names each kind of change. */
const WORDS: Readonly<Record<string, RegExp | undefined>> = {
  package: /install the package/,
  restart: /start the member|add it to the cluster|change its address/,
  stop: /stop and disable|add it to the cluster/,
  clear: /move its data aside/,
  add: /add it to the cluster/,
  promote: /promote it|add it to the cluster as a voter/,
  remove: /remove its (member|voter)/,
  setPeerUrls: /change its address/,
};

/** Returns the changes of a run that its plan has not named. A plan without a quorum says that it is incomplete. */
function unannounced({ changes }: Site, output: string): string[] {
  if (output.includes("the present members are not known")) return [];
  return changes.flatMap(({ kind, host }) => {
    const section = new RegExp(`^  \\w+ \\(${host}\\):.*(\n    .*)*`, "m").exec(output)?.[0] ?? "";
    return WORDS[kind]?.test(section) === false ? `the plan lacks "${kind}": ${section}` : [];
  });
}

async function live(simulation: Simulation): Promise<string[]> {
  const { random, site } = simulation;
  const directory = new Directory();
  for (let round = 0; round <= CHANGES; round++) {
    const colleague = directory.copy();
    const change =
      round === 0
        ? { machines: randomMachines(random, directory) }
        : drawChange(simulation, directory, round);
    simulation.provide(directory.setup(change));
    const release = random.below(3) === 0 ? `${RELEASE}-${round}` : RELEASE;
    for (let i = 0; i < FAULTY_RUNS; i++) {
      const options = {
        release,
        faultRate: pick(random, [0, 0.003, 0.03]),
        killedAt: 1 + random.below(REQUESTS),
      };
      const fault = pick(random, ["none", "death", "firewall", "second run", "outdated copy", "new plan"]);
      if (fault === "firewall") pick(random, site.boxes).isVisible = false;
      if (fault === "new plan" && round > 0 && !isMoving(directory))
        simulation.provide(directory.setup({ machines: randomMachines(random, directory) }));
      const onRequest =
        fault === "death" ? death(site, pick(random, site.boxes), 1 + random.below(REQUESTS / 2)) : () => {};
      const other =
        fault === "second run"
          ? directory.copy()
          : fault === "outdated copy" && round > 0
            ? colleague
            : undefined;
      await Promise.all([
        simulation.apply(directory, { ...options, onRequest }),
        other && simulation.sleep(random.below(5000)).then(() => simulation.apply(other, { release })),
      ]);
      onRequest(0, "");
      onRequest(0, "probe");
      for (const box of site.boxes) {
        box.isVisible = true;
        if (!box.isUp) site.powerOn(box);
      }
    }
    site.changes.length = 0;
    const { result, error, output } = await simulation.apply(directory, { release });
    const faults = [
      ...site.harms.map(({ kind, cause }) => `${kind}: ${cause}`),
      ...unannounced(site, output),
      ...(result === "finished" ? simulation.differences(directory) : [error]),
    ];
    if (faults.length > 0)
      return faults.map((fault) => `${JSON.stringify(change)} in round ${round}: ${fault}`);
  }
  return [];
}

test("no run loses the quorum, touches a member's data or makes a second cluster, and a repeated run finishes", async () => {
  const faults: string[] = [];
  for (let seed = FIRST_SEED; seed <= LAST_SEED && faults.length < 10; seed++) {
    const simulation = new Simulation(seed);
    faults.push(...(await simulation.drive(live(simulation))).map((fault) => `seed ${seed}, ${fault}`));
  }
  expect(faults).toEqual([]);
}, 600_000);
