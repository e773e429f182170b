// Plants each bug of bugs.ts in a copy of the compiled code, and runs that etcdctl beside the Go etcd.

import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { buildWith } from "../../../src/sim/bugs/build.js";
import { BUGS } from "./bugs.js";
import { startCluster, TrialProcess } from "./command.js";
import { Load } from "./load.js";

const REQUESTS = 4000;

async function trialWith(patches: Parameters<typeof buildWith>[0]["patches"]) {
  const build = buildWith({ name: "trial", breaks: "", patches });
  onTestFinished(() => build.remove());
  const { cluster, connect } = await startCluster(1, ["--strict-reconfig-check=false"]);
  const command = [process.execPath, join(build.dist, "cli/etcdctl/main.js")];
  const trial = new TrialProcess(cluster.members[0], { command });
  await trial.untilFollowing();
  const load = new Load(connect(), 1, 300);
  await load.run(8, () => load.count < REQUESTS && !trial.hasExited);
  await load.rareRequests();
  return { report: await trial.finish(), code: await trial.exited };
}

test("the same build without a bug is identical", async () => {
  expect(await trialWith([])).toMatchObject({ code: 0, report: { verdict: "identical" } });
});

test.each(BUGS)("it finds that $name", async (bug) => {
  const { code, report } = await trialWith([bug]);
  console.log(`${bug.name}: ${JSON.stringify(report.difference)}`);
  expect(code).toBe(10);
  expect(bug.subjects).toContain(report.difference?.subject);
  expect(bug.kinds).toContain(report.difference?.entry?.kind);
  if (bug.shows !== undefined) expect(report.difference?.description).toMatch(bug.shows);
  if (report.difference?.subject === "writes") expect(report.difference.key).toMatch(/^"\/load\//);
});
