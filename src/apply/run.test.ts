// What an operator sees of a run, on the model: its plan, its errors, and the way back after a failure.

import { beforeEach, expect, test } from "vitest";
import { parseHistory } from "./history.js";
import { singleStep } from "./steps.js";
import { type Change, Directory, NO_HISTORY } from "./testing/administrator.js";
import { type Outcome, RELEASE, type RunOptions, Simulation } from "./testing/simulation.js";
import { ALARM_SETTING, BAD_PACKAGE, BAD_SETTING, Box, MISSING_FILE_SETTING } from "./testing/site.js";

let simulation: Simulation;
let directory: Directory;

beforeEach(() => {
  [simulation, directory] = [new Simulation(1), new Directory()];
});

const at = (host: string): Box => simulation.site.boxAt(host)!;
const restarts = (): Record<string, number> =>
  Object.fromEntries(simulation.site.boxes.map(({ hosts, restarts }) => [hosts[0], restarts]));

async function install(machines: string, more: Change = {}): Promise<void> {
  await simulation.drive(simulation.install(directory.setup({ machines, ...more })));
  for (const box of simulation.site.boxes) box.restarts = 0;
}

function apply(change: Change = {}, options: RunOptions = {}): Promise<Outcome> {
  simulation.provide(directory.setup(change));
  return simulation.drive(simulation.apply(directory, options));
}

async function expectApplied(change: Change = {}, options: RunOptions = {}): Promise<void> {
  expect(await apply(change, options)).toMatchObject({ result: "finished" });
  expect({ differences: simulation.differences(directory), harms: simulation.site.harms }).toEqual({
    differences: [],
    harms: [],
  });
}

test("a dry run changes nothing, and a real run prints the same plan first", async () => {
  await install("a b c (s)", { env: { ETCD_LOG_LEVEL: "info", AWS_SECRET_ACCESS_KEY: "old" } });
  const env = {
    ETCD_LOG_LEVEL: "warn",
    AWS_SECRET_ACCESS_KEY: "new",
    API_TOKEN: "new",
    DAEMON_ARGS: "--discovery-password new --log-format console",
    HTTPS_PROXY: "http://me:new@proxy",
    HTTP_PROXY: "me:new one@proxy:3128",
    NO_PROXY: "a:80,b",
  };
  const requests = new Set<string>();
  const onRequest = (_: number, what: string): void => void requests.add(what);
  at("b").hosts.push("b2");
  const change = { machines: "a b=b2 s (n)", env, cas: ["first", "second"] };
  const { output } = await apply(change, { release: "0.11.0", isDryRun: true, onRequest });
  expect(requests).toEqual(new Set(["connect", "probe", "inspect", "lock", "check", "tryPackage"]));
  const real = await apply({}, { release: "0.11.0" });
  expect(real.output.slice(0, output.length)).toBe(output);
  await expect(real.output).toMatchFileSnapshot("testdata/run.txt");
});

test.each([MISSING_FILE_SETTING, "ETCD_QUOTA_BACKEND_BYTES"])(
  "a dry run rejects a wrong %s as the run does",
  async (name) => {
    await install("a b c");
    const { error } = await apply({ env: { [name]: "8192" } }, { isDryRun: true });
    expect(await apply()).toMatchObject({ result: "failed", error });
  },
);

test.each<[string, string, Change, string]>([
  ["one machine is away", "a", {}, "bc"],
  ["the last one is away", "c", {}, "ab"],
  ["two are away", "ab", {}, ""],
  ["one is away and lacks the new CA", "a", { cas: ["first", "second"] }, ""],
])("if %s, a renewal reaches the members that can take it", async (_, away, change, renewed) => {
  await install("a b c");
  for (const host of away) simulation.site.powerOff(at(host));
  const { error } = await apply({ serial: 2, env: { SETTING: "1" }, ...change });
  const hosts = [..."abc"].filter((host) => at(host).files.get(`${host}.pem`)?.endsWith("2"));
  expect({
    hosts: hosts.join(""),
    restarts: restarts(),
    isTold: error.includes("their new certificates"),
  }).toEqual({
    hosts: renewed,
    restarts: { a: 0, b: 0, c: 0 },
    isTold: renewed !== "",
  });
  for (const host of away) simulation.site.powerOn(at(host));
  await expectApplied();
});

test.each([
  ["a repeated run", {}],
  ["a change of the CAs", { cas: ["second"] }],
])("%s restarts nothing", async (_, change) => {
  await install("a b c (s)");
  await expectApplied(change, { release: RELEASE });
  expect(restarts()).toEqual({ a: 0, b: 0, c: 0, s: 0 });
});

test.each(
  ["a", "a b", "a b c", "a (s)"].flatMap((machines) =>
    ["setting", "alarm", "package"].map((kind) => [machines, kind]),
  ),
)("in the cluster %s, a bad %s stops at the first member, and can be taken back", async (machines, kind) => {
  await install(machines);
  const variable = kind === "alarm" ? ALARM_SETTING : BAD_SETTING;
  const bad = await (kind === "package"
    ? apply({}, { release: BAD_PACKAGE })
    : apply({ env: { [variable]: "1" } }));
  expect({ result: bad.result, restarted: Object.values(restarts()).filter(Boolean) }).toEqual({
    result: "failed",
    restarted: [1],
  });
  await expectApplied({ env: { [variable]: "" } }, { release: RELEASE });
});

test("under an alarm, a change runs on all members, and succeeds only if it cures that", async () => {
  await install("a b c");
  for (const { process } of simulation.site.boxes)
    Object.assign(process!, { variables: { ...process?.variables, [ALARM_SETTING]: "1" } });
  await simulation.drive(simulation.sleep(1));
  const other = await apply({ env: { [ALARM_SETTING]: "1" } });
  expect({ error: other.error, restarts: restarts() }).toEqual({
    error: expect.stringContaining("up to date, but writes fail"),
    restarts: { a: 1, b: 1, c: 1 },
  });
  await expectApplied({ env: { [ALARM_SETTING]: "" } });
});

test("a standby whose client port the administrator cannot reach is managed", async () => {
  await install("a (s)");
  at("s").isVisible = false;
  await expectApplied({ env: { SETTING: "1" } });
  await expectApplied({ machines: "a" });
  expect(at("s")).toMatchObject({ isEnabled: false, data: undefined });
});

test.each([
  ["is down", true],
  ["responds to clients", false],
])("if ssh cannot reach a machine that %s, advising its removal is %s", async (_, isAdvised) => {
  await install("a b c");
  if (isAdvised) simulation.site.powerOff(at("c"));
  else at("c").isUp = false;
  const { result, error } = await apply({ env: { SETTING: "1" } });
  expect({ result, isAdvised: error.includes("--remove c"), restarts: restarts() }).toEqual({
    result: "failed",
    isAdvised,
    restarts: { a: 0, b: 0, c: 0 },
  });
});

test("a machine that is gone is replaced, and is stopped by a single step when it returns", async () => {
  await install("a b c");
  simulation.site.powerOff(at("c"));
  expect((await apply({ machines: "a b d" }, { release: RELEASE })).output).toContain(
    "etcdutl apply remove c=c",
  );
  simulation.site.powerOn(at("c"));
  const place = { name: "c", host: "c", isStandby: false };
  directory.record = { applied: [...directory.wanted, place], begun: [] };
  await expectApplied({}, { steps: singleStep("remove", [place]) });
  expect(at("c")).toMatchObject({ isEnabled: false, process: undefined });
});

test("a restored member is joined by the others, whose old data is moved aside", async () => {
  await install("a b c (s)");
  for (const box of simulation.site.boxes) box.process = undefined;
  expect(await apply({}, { steps: singleStep("restore", [directory.wanted[0]]) })).toMatchObject({
    result: "finished",
  });
  await expectApplied();
});

test("a member that the operator has disabled is not started without a quorum", async () => {
  await install("a");
  Object.assign(at("a"), { process: undefined, isEnabled: false });
  expect({ ...(await apply()), process: at("a").process }).toMatchObject({
    error: expect.stringContaining("no quorum"),
    process: undefined,
  });
});

test("a sole member gets new settings although its client port does not respond", async () => {
  await install("a (s)");
  at("a").isVisible = false;
  const onRequest = (_: number, what: string): void => {
    at("a").isVisible ||= what === "restart";
  };
  await expectApplied({ env: { SETTING: "1" } }, { onRequest });
});

const set = (SETTING: string, more: Change["env"] = {}): Change => ({ env: { SETTING, ...more } });

test.each<[string, Change[], Change[], boolean]>([
  ["a later change", [set("1"), set("2")], [set("1")], false],
  ["a change of another setting", [set("1")], [{ env: { OTHER: "1" } }], false],
  ["the reversal of its last change", [set("1"), set("")], [set("1")], false],
  ["a new member", [{ machines: "a b (s)" }], [set("1")], false],
  ["a new member, while it adds another", [{ machines: "a b (s)" }], [{ machines: "a c (s)" }], false],
  ["the removal of a standby", [{ machines: "a" }], [], false],
  ["nothing", [set("1")], [set("1"), set("2")], true],
  ["only the way to the same settings", [set("1"), set("2")], [set("2")], true],
  ["a value that it replaces", [set("1")], [set("2")], false],
  ["the reversal of a change that it has", [set("1"), set("")], [set("1"), { env: { OTHER: "1" } }], false],
  ["any change, like an old job that runs again", [set("1")], [], false],
])("a copy of the directory that lacks %s is judged by that", async (_, applied, own, isAccepted) => {
  await install("a (s)");
  const copy = directory.copy();
  for (const change of applied) await expectApplied(change, { release: RELEASE });
  for (const change of own) copy.setup(change);
  directory = copy;
  const error = isAccepted ? "" : expect.stringContaining("outdated copy");
  for (const isDryRun of [true, false]) expect(await apply({}, { isDryRun })).toMatchObject({ error });
  expect(await apply({}, { overwrites: true, release: RELEASE })).toMatchObject({ result: "finished" });
});

test.each([BAD_SETTING, ALARM_SETTING])(
  "after a failed change to %s, the previous copy can be applied",
  async (name) => {
    await install("a b c");
    const previous = directory.copy();
    expect((await apply({ env: { [name]: "1" } })).result).toBe("failed");
    directory = previous;
    await expectApplied();
  },
);

test("a directory that is rebuilt without a lost machine is accepted, and its plan names the removal", async () => {
  await install("a b c");
  await expectApplied(set("1"));
  simulation.site.powerOff(at("c"));
  directory.history = at("a").stamp!;
  // Until the members trust its CAs, they reject the administrator.
  for (const host of "ab") at(host).isVisible = false;
  const { output } = await apply({ machines: "a b", cas: ["first", "second"] }, { isDryRun: true });
  expect(output).toMatch(/c \(c\):\n +remove its member.*do not trust the new CAs/s);
  for (const host of "ab") at(host).isVisible = true;
  await expectApplied();
});

test("a pipeline applies commit after commit, although it commits no history, but no old commit again", async () => {
  await install("a");
  const commits = [set("1"), { env: { OTHER: "1" } }].map((change) => directory.edit(change).copy());
  const run = (commit: Directory): Promise<Outcome> => simulation.drive(simulation.apply(commit));
  for (const commit of commits) expect(await run(commit)).toMatchObject({ result: "finished" });
  expect((await run(commits[0])).error).toContain("differs from it in OTHER.");
});

test("an old copy that equals the machines again does not make its successor current", async () => {
  await install("a");
  const [first, second] = [directory.copy(), directory.setup(set("1")).copy()];
  await expectApplied();
  await expectApplied(set(""));
  directory = first;
  await expectApplied();
  directory = second;
  expect((await apply()).error).toContain("outdated copy");
});

test("a copy without a history applies if it equals the machines, and so do its later changes", async () => {
  await install("a");
  await expectApplied(set("1"));
  directory.history = NO_HISTORY;
  await expectApplied();
  await expectApplied(set("2"));
});

test("a stamp of 0.10.0 counts", async () => {
  await install("a");
  const before = directory.copy();
  await expectApplied(set("1"));
  const { revisions, items } = directory.history;
  const lines = [
    ...revisions.map((id) => `revision ${id}`),
    ...[...items, ["a/GONE", "0"]].map(
      ([item, checksum]) => `item ${item} ${checksum} ${revisions[0]} CI:/a`,
    ),
  ];
  Object.assign(at("a").stamp!, parseHistory(lines.join("\n")));
  expect((await simulation.drive(simulation.apply(before))).error).toContain("differs from it in SETTING.");
  await expectApplied(set("2"));
});

test("the step finish does not stamp a draft, which would make the installed directory outdated", async () => {
  await install("a");
  const draft = directory.copy().setup(set("1"));
  await simulation.drive(simulation.apply(draft, { steps: singleStep("finish", draft.wanted) }));
  await expectApplied();
});

test("a copy from before the first run enables RBAC and bootstraps only if no machine has data", async () => {
  const committed = directory.setup({ machines: "a b c" }).copy();
  await install("a b c");
  const { clusters, boxes } = simulation.site;
  clusters[0].hasRbac = false;
  directory = committed.copy();
  expect({ ...(await apply()), hasRbac: clusters[0].hasRbac }).toMatchObject({ error: "", hasRbac: false });
  for (const box of boxes) box.process = undefined;
  for (const box of boxes.slice(1)) box.disks.clear();
  directory = committed.copy();
  expect({ ...(await apply()), clusters: clusters.length }).toMatchObject({ result: "failed", clusters: 1 });
  for (const box of boxes) {
    box.process = undefined;
    box.disks.clear();
  }
  directory = committed.copy();
  expect((await apply()).error).toBe("");
  expect(clusters.map(({ hasRbac }) => hasRbac)).toEqual([false, true]);
});

test("the stamp of a machine's former cluster does not keep a new one from starting", async () => {
  simulation.site.addBox("a").stamp = { ...NO_HISTORY, token: "former", author: "someone" };
  await expectApplied({ machines: "a" }, { release: RELEASE });
});

test("a copy of a member's machine gets no advice to remove that member, and joins without its data", async () => {
  await install("a b c");
  const copy = simulation.site.clone(at("c"), "d");
  const { error } = await apply({ machines: "a b c d" });
  expect(error).toContain("copy of the data of c");
  expect(error).not.toContain("remove");
  const steps = singleStep("remove", [directory.wanted[2]]);
  expect((await apply({}, { steps, isDryRun: true })).output).toContain("remove its member");
  copy.disks.clear();
  await expectApplied();
});

test("a run that has changed nothing does not make the other copies outdated", async () => {
  await install("a b c");
  const original = directory.copy();
  expect((await apply({ env: { ETCD_QUOTA_BACKEND_BYTES: "1" } })).result).toBe("failed");
  directory = original;
  await expectApplied();
});

test("a standby that has lost its data, and has failed to start since, is added again", async () => {
  await install("a (s)");
  at("s").disks.clear();
  Object.assign(at("s"), { process: undefined, hasEmptyDatabase: true });
  await expectApplied();
});

test("a member that responds is not removed because ssh leads to an empty machine", async () => {
  await install("a b c");
  const [{ members }] = simulation.site.clusters;
  const before = structuredClone(members);
  simulation.site.sshAliases.set("c", new Box(["c"]));
  const { error } = await apply({}, { release: RELEASE });
  expect({ error, members }).toEqual({ error: expect.stringContaining("right machine"), members: before });
});

test("under the alarm CORRUPT, no member is restarted, but one can be removed", async () => {
  await install("a b c");
  const [cluster] = simulation.site.clusters;
  cluster.alarms.push({ memberId: cluster.members[2].id, alarm: "CORRUPT" });
  at("c").process = undefined;
  const update = await apply(
    { env: { SETTING: "1" } },
    { steps: singleStep("update", [directory.wanted[0]]) },
  );
  expect({ error: update.error, restarts: restarts() }).toEqual({
    error: expect.stringContaining("CORRUPT"),
    restarts: { a: 0, b: 0, c: 0 },
  });
  await expectApplied({ machines: "a b" });
});

test.each([
  ["c", "finished"],
  ["bc", "failed"],
])("a single step that cannot lock %s has %s", async (hosts, result) => {
  await install("a b c");
  for (const host of hosts) at(host).isUp = false;
  const steps = singleStep("update", [directory.wanted[0]]);
  expect(await apply({ env: { SETTING: "1" } }, { steps })).toMatchObject({ result });
});
