// Kills a lagging member before each step of storing and installing a database snapshot. After every such
// crash, the next start must have the whole state. The snapshot comes from an etcd-ts member and from a Go
// member.
//
//   INSTALL_STEPS=all npm run suite mixed -- install-crash      every step; otherwise each third

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { until } from "#testing";
import { KV, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { have, type TargetName, TestClient, TestCluster } from "../../support/index.js";

/** More than the log entries that a leader keeps for members that lag. */
const WRITES = 8000;
const EVERY = process.env.INSTALL_STEPS === "all" ? 1 : 3;
const PRELOAD = pathToFileURL(join(import.meta.dirname, "kill-at-step.mjs")).href;
const TIMEOUT_MS = 600_000;
const KINDS: TargetName[] = have("reference") ? ["process", "reference"] : ["process"];

describe.each(KINDS)("a snapshot from a member of kind %s", (kind) => {
  let cluster: TestCluster;
  let folder: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "etcd-install-"));
    cluster = await TestCluster.start([kind, kind, "process"], ["--snapshot-count", "500"]);
  }, TIMEOUT_MS);
  afterAll(async () => {
    await cluster?.destroy();
    rmSync(folder, { recursive: true, force: true });
  });

  let round = 0;
  async function write(): Promise<void> {
    const client = new TestClient(cluster.endpoints[0]);
    const value = Buffer.from(String(++round));
    const put = (i: number) => client.must(KV.method.put, { key: Buffer.from(`key ${i % 100}`), value });
    for (let i = 0; i < WRITES; i += 400)
      await Promise.all(Array.from({ length: 400 }, (_, n) => put(i + n)));
    client.close();
  }

  async function hashes(): Promise<number[]> {
    const all: number[] = [];
    for (const endpoint of cluster.endpoints) {
      const client = new TestClient(endpoint);
      // Linearizable: the member has applied everything.
      await client.must(KV.method.range, { key: Buffer.from("key 1") });
      all.push((await client.must(Maintenance.method.hashKV, {})).hash);
      client.close();
    }
    return all;
  }

  /**
   * @returns the steps that it took, with the one before which it was killed, unless it lived through all of
   *   them
   */
  async function startAndKill(step: number): Promise<{ steps: string[]; wasKilled: boolean }> {
    const victim = cluster.members[2];
    const file = join(folder, `steps-${step}`);
    writeFileSync(file, "");
    const installs = (): number => victim.log.split('"applied snapshot"').length;
    const installed = installs();
    const { NODE_OPTIONS } = process.env;
    Object.assign(process.env, { NODE_OPTIONS: `--import ${PRELOAD}`, KILL_AT_STEP: step, KILL_STEPS: file });
    await victim.start().catch(() => {}); // killed before it was ready
    if (NODE_OPTIONS === undefined) delete process.env.NODE_OPTIONS;
    else process.env.NODE_OPTIONS = NODE_OPTIONS;
    delete process.env.KILL_AT_STEP;
    await until(() => victim.hasEnded || installs() > installed, "an installed image, or the end");
    // It responds once the image is its state, unless it is killed on the way.
    const client = new TestClient(victim.endpoint);
    await client.unary(KV.method.range, { key: Buffer.from("key 1") });
    client.close();
    return { steps: readFileSync(file, "utf8").trimEnd().split("\n"), wasKilled: victim.hasEnded };
  }

  test(
    "a crash before any step of its installation loses nothing",
    async () => {
      const [victim, ...others] = cluster.members.toReversed();
      for (let step = EVERY; ; step += EVERY) {
        await victim.kill();
        // For 30 s after an image etcd keeps the whole log, which would do. A new process does not remember
        // the image.
        if (kind === "reference") {
          await Promise.all(others.map((member) => member.kill()));
          await Promise.all(others.map((member) => member.start()));
        }
        await write();
        const { steps, wasKilled } = await startAndKill(step);
        if (!wasKilled) {
          expect(steps.some((name) => name.endsWith("/snap/db"))).toBe(true);
          break;
        }
        await victim.kill();
        await victim.start();
        const [first, ...rest] = await hashes();
        expect(rest, `killed before step ${step}: ${steps.at(-1)}`).toEqual([first, first]);
      }
    },
    TIMEOUT_MS,
  );
});
