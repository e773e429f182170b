// Tests that our etcdctl's cluster commands print the same as the Go etcdctl's, against three Go members.
// Each command that changes the cluster is followed by one that reverts the change.

import { afterAll, beforeAll, describe, expect, inject, test } from "vitest";
import { until } from "#testing";
import { have, type TargetName, TestCluster } from "../../support/index.js";
import { type Outcome, runOurs, runReference } from "./in-process.js";

const hasReference = have("reference");
let cluster: TestCluster;

const isOld = (): boolean => inject("referenceRelease") === "3.5";

type Run = typeof runOurs;

async function run(tool: Run, line: string): Promise<Outcome> {
  const outcome = await tool({ args: [...line.split(" "), "--endpoints", cluster.endpoints.join(",")] });
  return { ...outcome, stderr: outcome.stderr.replace(/^\{"level":"(warn|info)".*\n/gm, "") };
}

/** The output without ids, terms and times, which differ from call to call. */
function blotted({ stdout, stderr, code }: Outcome): Outcome {
  const text = stdout
    .replace(/,"Build":"[^"]+"/g, "") // ours says more
    .replace(/took(?: = | )\S+/g, "took T")
    .replace(/"(took|dbSize|dbSizeInUse)":("[^"]*"|\d+)/g, '"$1":N')
    .replace(/"(raftIndex|raftAppliedIndex|raft_term|raftTerm|member_id|ID|revision)":\d+/g, '"$1":N')
    .replace(/("(?:RaftTerm|MemberID|Revision)" : )\d+/g, "$1N")
    .replace(/Member +[0-9a-f]+/g, "Member ID")
    // The order of the members is that of their ids.
    .replace(/(?<=ETCD_INITIAL_CLUSTER=")[^"]*/, (list) => list.split(",").sort().join(","))
    .replace(/(?<="members":\[\{).*(?=\}\])/, (list) => list.split("},{").sort().join("},{"));
  return { stdout: text, stderr, code };
}

/**
 * Repeats a change that a cluster is not ready for: its members have not known each other for 5 s yet, or one
 * of them has not applied the change before.
 */
async function whenHealthy(change: () => Promise<Outcome>): Promise<Outcome> {
  let outcome = await change();
  const isRefused = (): boolean => /unhealthy cluster|member not found/.test(outcome.stderr);
  await until(async () => {
    if (isRefused()) outcome = await change();
    return !isRefused();
  });
  return outcome;
}

async function compare(line: string): Promise<void> {
  const expected = blotted(await run(runReference, line));
  expect(blotted(await run(runOurs, line))).toEqual(expected);
}

/** Ids of the members that respond, by endpoint, and the leader's. */
async function roles(): Promise<{ leader: string; followers: string[] }> {
  const { stdout } = await run(runReference, "endpoint status -w fields");
  const ids = [...stdout.matchAll(/"MemberID" : (\d+)/g)].map(([, id]) => BigInt(id).toString(16));
  const leader = BigInt(/"Leader" : (\d+)/.exec(stdout)?.[1] ?? "0").toString(16);
  return { leader, followers: ids.filter((id) => id !== leader) };
}

const CLUSTERS: readonly TargetName[][] = [
  ["reference", "reference", "reference"],
  ["process", "process", "process"],
];

// The etcdctl of 3.5 does not print what our members say beyond 3.5, so ours are compared with a reference of
// 3.7 only.
const clusters = CLUSTERS.filter(([kind]) => hasReference && (kind === "reference" || !isOld()));

describe.each(clusters)("etcdctl behaves like the reference on %s, %s, %s", (...kinds) => {
  beforeAll(async () => {
    cluster = await TestCluster.start(kinds);
  });
  afterAll(() => cluster?.destroy());

  test.each([
    "member list",
    "member list -w json",
    "member list -w table",
    "endpoint hashkv --cluster -w json",
    "endpoint status --cluster -w json",
    "member promote 1234",
    "member remove 1234",
    "member update 1234 --peer-urls http://127.0.0.1:1",
    "move-leader 1234",
  ])("%s", compare);

  // 3.7 says more than 3.5: the revision that was hashed, and how long a defragmentation took.
  test.each([
    ["endpoint hashkv --cluster", /, \d$/gm],
    ["defrag", /\. took T$/gm],
  ])("%s", async (line, addition) => {
    const [expected, actual] = [blotted(await run(runReference, line)), blotted(await run(runOurs, line))];
    expect(actual.stdout).toMatch(addition);
    const stdout = isOld() ? actual.stdout.replace(addition, "") : actual.stdout;
    expect({ ...actual, stdout }).toEqual(expected);
  });

  test("for endpoint health --cluster", async () => {
    // The lines are in the order of the responses.
    const lines = async (tool: Run): Promise<string[]> =>
      blotted(await run(tool, "endpoint health --cluster"))
        .stdout.split("\n")
        .sort();
    expect(await lines(runOurs)).toEqual(await lines(runReference));
  });

  test("for move-leader", async () => {
    const { leader, followers } = await roles();
    const there = await run(runOurs, `move-leader ${followers[0]}`);
    expect(there.stdout).toBe(`Leadership transferred from ${leader} to ${followers[0]}\n`);
    const back = await run(runReference, `move-leader ${leader}`);
    expect(back.stdout).toBe(`Leadership transferred from ${followers[0]} to ${leader}\n`);
    expect((await run(runOurs, "move-leader -w json 1234")).code).not.toBe(0);
  });

  test.each(["simple", "json"])("for member add, update, promote and remove -w %s", async (format) => {
    const outcomes: Outcome[][] = [];
    for (const tool of [runReference, runOurs]) {
      const step = async (line: string): Promise<Outcome> => blotted(await run(tool, `${line} -w ${format}`));
      // 3.5 does not say what kind of member it has added.
      const added = await whenHealthy(() =>
        step("member add d --learner --peer-urls http://127.0.0.1:1,http://127.0.0.1:2"),
      );
      const list = await run(runReference, "member list");
      const id = /^(\w+), unstarted/m.exec(list.stdout)?.[1] ?? "";
      outcomes.push([
        isOld() ? { ...added, stdout: added.stdout.replace(" as learner", "") } : added,
        await step(`member update ${id} --peer-urls http://127.0.0.1:3`),
        await step(`member promote ${id}`),
        await step(`member remove ${id}`),
      ]);
    }
    expect(outcomes[1]).toEqual(outcomes[0]);
  });

  test("for downgrade validate, enable and cancel", async () => {
    // The etcdctl of 3.5 has no such commands, but its server does.
    if (!isOld()) {
      for (const line of ["validate 3.6", "validate 3.9", "enable", "enable 3.6 -w json"]) {
        const expected = blotted(await run(runReference, `downgrade ${line}`));
        await run(runReference, "downgrade cancel");
        // The cluster's version may have followed the first downgrade. Then it takes a moment until it is
        // back.
        while (expected.code === 0 && (await run(runReference, "downgrade validate 3.6")).code !== 0);
        expect(blotted(await run(runOurs, `downgrade ${line}`))).toEqual(expected);
      }
      const canceled = await run(runOurs, "downgrade cancel");
      expect(canceled).toMatchObject({ stderr: "", code: 0 });
      expect(canceled.stdout).toMatch(/^Downgrade cancel success, /);
      return;
    }
    const validated = await run(runOurs, "downgrade validate 3.4");
    expect(validated).toEqual({
      stdout: "Downgrade validate success, cluster version 3.5.0\n",
      stderr: "",
      code: 0,
    });
    const canceled = await run(runOurs, "downgrade cancel");
    expect([canceled.code, canceled.stderr]).toEqual([1, "Error: etcdserver: no inflight downgrade job\n"]);
    expect((await run(runOurs, "downgrade enable")).stderr).toBe("Error: TARGET_VERSION not provided\n");
  });
});

describe.skipIf(!hasReference)("etcdctl check", () => {
  beforeAll(async () => {
    cluster = await TestCluster.start(["reference"]);
  });
  afterAll(() => cluster?.destroy());

  test("datascale writes, measures and cleans up", async () => {
    const { stdout, stderr, code } = await run(runOurs, "check datascale --load small --auto-compact");
    expect(stderr).toBe("");
    expect(code).toBe(0);
    expect(stdout.replace(/\d+$/gm, "N").replace(/-?[\d.]+ MB/, "N MB")).toBe(
      "Start data scale check for work load [10000 key-value pairs, 1024 bytes per key-value, 50 concurrent clients].\n" +
        "Compacting with revision N\nCompacted with revision N\n" +
        "PASS: Approximate system memory used : N MB.\n",
    );
    expect((await run(runOurs, "get / --prefix --count-only -w fields")).stdout).toContain('"Count" : 0');
  });

  test("datascale rejects a prefix that has keys", async () => {
    await run(runOurs, "put /etcdctl-check-datascale/1 x");
    const refused = await run(runOurs, "check datascale");
    expect(refused).toEqual(await run(runReference, "check datascale"));
    expect(refused.code).toBe(3);
  });
});
