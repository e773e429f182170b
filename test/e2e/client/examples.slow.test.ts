// Runs the unchanged programs in examples/ while members and workers are killed, frozen and partitioned in
// turn. Their output is compared with the cluster's final history.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { utf8Text } from "#base";
import type { Client, EtcdError } from "#client";
import { Etcd } from "#embed";
import { until } from "#testing";
import { UserProject } from "./programs.js";

const EXAMPLES = resolve(import.meta.dirname, "../../../examples");
/** Changes of the configuration during each fault; each comes with a job. */
const CHANGES = 15;

let project: UserProject;

beforeAll(async () => {
  const names = readdirSync(EXAMPLES);
  project = await UserProject.compile(
    new Map(names.map((name) => [name, readFileSync(join(EXAMPLES, name), "utf8")])),
  );
});

afterAll(() => project?.[Symbol.asyncDispose]());

/** A running example. */
class Program {
  readonly lines: string[] = [];
  errors = "";
  private readonly child: ChildProcess;
  private readonly ended: Promise<number | null>;

  constructor(name: string, endpoints: readonly string[], argument = "") {
    const env = { ...process.env, ETCD: endpoints.join(",") };
    this.child = spawn(process.execPath, [join(project.folder, `${name}.js`), argument], { env });
    let rest = "";
    this.child.stdout!.on("data", (chunk: Buffer) => {
      const lines = `${rest}${chunk}`.split("\n");
      rest = lines.pop()!;
      this.lines.push(...lines);
    });
    this.child.stderr!.on("data", (chunk: Buffer) => {
      this.errors += chunk;
    });
    this.ended = new Promise((done) => this.child.once("close", done));
  }

  /** Asks the program to end. It does so by itself, so nothing has been left open. */
  async stop(): Promise<void> {
    this.child.kill("SIGTERM");
    expect([await this.ended, this.errors]).toEqual([0, this.errors]);
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }
}

/** All changes below `prefix` until now: "key value". Writes the key `end` there. */
async function historyOf(client: Client, prefix: string): Promise<string[]> {
  const history: string[] = [];
  const last = await persist(() => client.kv.put(`${prefix}end`, "end", { timeoutMs: 3000 }));
  for await (const { events } of client.watch.create(prefix, { prefix: true, startRevision: 1 })) {
    for (const { type, kv } of events) {
      if (kv.modRevision === last.header.revision) return history;
      if (!utf8Text(kv.key).endsWith("/end"))
        history.push(`${utf8Text(kv.key)} ${type === "put" ? utf8Text(kv.value) : "deleted"}`);
    }
  }
  throw new Error("the watch ended");
}

test("the example of tests with a cluster passes", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [
    "--test",
    join(project.folder, "cluster.test.js"),
  ]);
  expect(stdout).toMatch(/^ℹ pass 1$/m);
});

test("the example of raft without etcd runs", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [join(project.folder, "raft.js")]);
  expect(stdout).toBe([1, 2, 3].map((id) => `${id}n [ 'hello, world' ]\n`).join(""));
});

test("the cron example runs each tick on one replica, also after one of them has died", async () => {
  await using cluster = await Etcd.cluster(1, { memory: true });
  const replicas = [1, 2, 3].map(() => new Program("cron", cluster.endpoints, "* * * * * *"));
  const ticks = (): string[] => replicas.flatMap(({ lines }) => lines);
  try {
    await until(() => ticks().length >= 3);
    const killed = replicas.find(({ lines }) => lines.length > 0)!;
    killed.signal("SIGKILL");
    const before = ticks().length;
    await until(() => ticks().length >= before + 3);
    for (const replica of replicas) if (replica !== killed) await replica.stop();
    expectOneEach(replicas.map(({ lines }) => lines));
  } finally {
    for (const replica of replicas) replica.signal("SIGKILL");
  }
});

test("five examples keep working while members and workers are killed, frozen and partitioned", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true });
  const client = cluster.client();
  const programs: Program[] = [];
  const start = (name: string, argument?: string): Program => {
    const program = new Program(name, cluster.endpoints, argument);
    programs.push(program);
    return program;
  };
  try {
    const config = start("live-configuration");
    const settings = start("settings");
    const instances = ["a:1", "b:2"].map((address) => start("service-registry", address));
    const workers = [1, 2, 3].map(() => start("worker-pool"));
    const leaders = ["x", "y"].map((name) => start("leader-election", name));
    await until(() => config.lines.length > 0 && settings.lines.length > 0);
    await until(() => leaders.some(({ lines }) => lines.length > 0));

    let written = 0;
    const write = async (): Promise<void> => {
      for (const end = written + CHANGES; written < end; written++) {
        const setting = JSON.stringify({ size: written });
        await persist(() => client.kv.put("config/pool", setting, { timeoutMs: 3000 }));
        await persist(() => client.enqueue("jobs/", "job", { key: `${written}` }));
      }
    };
    const [killed, frozen] = workers;
    frozen.signal("SIGSTOP");
    const leader = await cluster.leader();
    await Promise.all([write(), cluster.kill(leader).then(() => cluster.restart(leader))]);
    killed.signal("SIGKILL");
    cluster.freeze(1);
    await write();
    cluster.thaw(1);
    cluster.partition([await cluster.leader()]);
    await write();
    cluster.heal();
    frozen.signal("SIGCONT");

    await until(async () => (await client.kv.get("jobs/", { prefix: true })).count === 0);
    const changes = await historyOf(client, "config/");
    await until(() => config.lines.at(-1)?.startsWith("kept config/end: ") === true);
    const expected = changes.map((change) => change.replace(/\{"size":(\d+)\}/, "$1"));
    expect(config.lines.slice(1).filter((line) => !line.startsWith("kept config/end: "))).toEqual(expected);
    await until(() => settings.lines.at(-1)?.startsWith("kept config/end: ") === true);
    // This one prints the view at each change. Changes that arrive together are all in the view before the
    // loop gets the first of them.
    const states = expected.map((line) => `${line.split(" ")[1]} connections, beta is off`);
    const shown = settings.lines.slice(1).filter((line) => !line.startsWith("kept config/end: "));
    expect(shown).toHaveLength(states.length);
    for (const [i, line] of shown.entries()) expect(states.slice(i), `line ${i}`).toContain(line);

    // Each job was done, and no two workers did the same one, or worked at one fencing revision.
    const done = await client.kv.get("done/", { prefix: true });
    expect(done.kvs.map(({ value }) => utf8Text(value))).toEqual(Array(written).fill("JOB"));
    expectOneEach(workers.map(({ lines }) => lines.map((line) => line.split(" ")[1])));
    expectOneEach(workers.map(({ lines }) => [...new Set(lines.map((line) => line.split(" ")[0]))]));
    // The same of the leaders, and a later one never wrote before an earlier one.
    expectOneEach(leaders.map(({ lines }) => lines.map((line) => line.split(" ")[0])));
    const runs = (await historyOf(client, "runs/")).map((line) => Number(line.split(" ")[1]));
    expect(runs).toEqual(runs.toSorted((a, b) => a - b));
    // Both instances are there, and both know it.
    const all = ["a:1", "b:2"];
    await until(() =>
      instances.every(({ lines }) => /^2 instances: (a:1 b:2|b:2 a:1)/.test(lines.at(-1) ?? "")),
    );
    expect([...(await client.namespace("services/web/").list()).keys()]).toEqual(all);

    for (const program of programs) if (program !== killed) await program.stop();
    for (const prefix of ["services/", "locks/", "scheduler/"])
      expect((await client.kv.get(prefix, { prefix: true })).count).toBe(0);
    // A grant that was repeated has left a lease that nothing renews.
    await until(async () => (await client.lease.leases()).leases.length === 0);
  } finally {
    for (const program of programs) program.signal("SIGKILL");
  }
});

/** No text is in more than one of the lists, or twice in one. */
function expectOneEach(lists: readonly (readonly string[])[]): void {
  const all = lists.flat();
  expect(all).toEqual([...new Set(all)]);
}

/**
 * Repeats a write until it succeeds. One that was cut off may have happened; then it is in the history twice.
 */
async function persist<T>(write: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await write();
    } catch (error) {
      if (!(error as EtcdError).retryable) throw error;
    }
  }
}
