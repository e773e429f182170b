// --auto-join with volumes from the wrong place or time. The members run in this process, on real ports and
// directories.

import { once } from "node:events";
import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { get } from "node:http";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test as base, type ExpectStatic } from "vitest";
import { type EmbeddedMember, freePort, newMember } from "../../support/index.js";

const THREE = [0, 1, 2];

/** One start of a member. */
interface Run {
  /** Rejects if the start fails. */
  readonly started: Promise<EmbeddedMember>;
  readonly member: EmbeddedMember;
  log(): string;
}

/** Four machines. Machine N has the name mN, the N-th address and the volume mN, unless a start says otherwise. */
class Machines {
  readonly root = mkdtempSync(join(tmpdir(), "etcd-volumes-"));
  readonly runs: Run[] = [];

  constructor(readonly ports: readonly number[]) {}

  url(n: number): string {
    return `http://127.0.0.1:${this.ports[n]}`;
  }

  volume(n: number | string): string {
    return join(this.root, `m${n}`);
  }

  list(members: readonly number[]): string {
    return members.map((n) => `m${n}=${this.url(n)}`).join(",");
  }

  start(n: number, list: readonly number[], ...flags: string[]): Run {
    const place = {
      name: `m${n}`,
      peerPort: this.ports[n],
      initialCluster: this.list(list),
      state: "new",
    } as const;
    const member = newMember("embedded", ["--auto-join"], this.volume(n), place);
    const started = member.start(flags);
    // Not every test waits for its start, and `fatal` has the error too.
    started.catch(() => {});
    this.runs[n] = { started, member, log: () => member.log };
    return this.runs[n];
  }

  async serve(members: readonly number[], list = members): Promise<void> {
    await Promise.all(members.map((n) => this.start(n, list).started));
  }

  async stop(...members: number[]): Promise<void> {
    for (const n of members) await this.runs[n]?.member.stop();
  }

  async put(n: number, key: string): Promise<void> {
    await (await this.runs[n].started).client().kv.put(key, "value");
  }

  async keys(n: number): Promise<string[]> {
    const { kvs } = await (await this.runs[n].started).client().kv.get("", { prefix: true });
    return kvs.map(({ key }) => Buffer.from(key).toString());
  }

  async members(n: number): Promise<string> {
    const { members } = await (await this.runs[n].started).client().cluster.list();
    const entries = members.map(({ name, peerUrls }) => `${name}=${peerUrls}`);
    return entries.sort().join(",");
  }

  hasMovedAside(n: number): boolean {
    return readdirSync(join(this.volume(n), "member")).some((name) => name.startsWith("outdated-"));
  }

  swap(a: number | string, b: number | string): void {
    renameSync(this.volume(a), this.volume("spare"));
    renameSync(this.volume(b), this.volume(a));
    renameSync(this.volume("spare"), this.volume(b));
  }

  copy(from: number | string, to: number | string): void {
    cpSync(this.volume(from), this.volume(to), { recursive: true });
  }

  async report(n: number): Promise<string> {
    return fetch(`${this.url(n)}/members/auto-join`).then((response) => response.text(), String);
  }

  /** Waits until the members have a history ID. */
  async identified(expect: ExpectStatic, ...members: number[]): Promise<void> {
    for (const n of members) await expect.poll(() => this.report(n)).toContain('"history":{');
  }
}

const test = base.extend<{ machines: Machines }>({
  machines: async ({ task: _ }, use) => {
    const machines = new Machines([await freePort(), await freePort(), await freePort(), await freePort()]);
    await use(machines);
    await machines.stop(0, 1, 2, 3);
    rmSync(machines.root, { recursive: true });
  },
}).concurrent;

test("clones of the first member's volume join as new members", async ({ machines, expect }) => {
  await machines.serve([0]);
  await machines.put(0, "before");
  await machines.stop(0);
  for (const n of [1, 2]) machines.copy(0, n);
  for (const n of [1, 2]) machines.start(n, THREE);
  for (const n of [1, 2]) await expect.poll(machines.runs[n].log).toContain("belongs to another member");
  expect([1, 2].some((n) => machines.hasMovedAside(n))).toBe(false);

  await machines.serve([0], THREE);
  for (const n of [1, 2]) await machines.put(n, `via-m${n}`);
  expect(await machines.keys(0)).toEqual(["before", "via-m1", "via-m2"]);
  expect(await machines.members(0)).toBe(machines.list(THREE));
  expect(THREE.map((n) => machines.hasMovedAside(n))).toEqual([false, true, true]);
});

test("members with swapped volumes wait, and continue once they are swapped back", async ({
  machines,
  expect,
}) => {
  await machines.serve(THREE);
  await machines.put(0, "key");
  await machines.stop(...THREE);
  machines.swap(0, 1);
  for (const n of THREE) machines.start(n, THREE);
  for (const n of [0, 1])
    await expect.poll(machines.runs[n].log).toContain(`(m${1 - n} at ${machines.url(1 - n)})`);
  await machines.stop(0, 1);
  machines.swap(0, 1);
  await machines.serve([0, 1], THREE);
  expect(await machines.keys(1)).toEqual(["key"]);
  expect(THREE.some((n) => machines.hasMovedAside(n))).toBe(false);
});

test("a member that moves with its volume gets its new peer URL", async ({ machines, expect }) => {
  await machines.serve(THREE);
  await machines.stop(...THREE);
  const initialCluster = `${machines.list([0, 1])},m2=${machines.url(3)}`;
  for (const n of [0, 1]) machines.start(n, [], `--initial-cluster=${initialCluster}`);
  machines.start(
    3,
    [],
    `--initial-cluster=${initialCluster}`,
    "--name=m2",
    `--data-dir=${machines.volume(2)}`,
  );
  await expect.poll(() => machines.members(3)).toBe(initialCluster);
  expect(machines.hasMovedAside(2)).toBe(false);
});

test("a cluster of one can change its name and its address, and then grow", async ({ machines, expect }) => {
  await machines.serve([0]);
  await machines.put(0, "key");
  await machines.stop(0);
  renameSync(machines.volume(0), machines.volume(1));
  await machines.serve([1, 2]);
  expect(await machines.keys(2)).toEqual(["key"]);
  expect(await machines.members(2)).toBe(machines.list([1, 2]));
});

test("a member that has started alone stops when its cluster reaches it", async ({ machines, expect }) => {
  await machines.serve(THREE);
  await machines.put(0, "real");
  await machines.stop(...THREE);
  rmSync(machines.volume(0), { recursive: true });
  await machines.serve([0]);
  await machines.put(0, "stray");
  await machines.serve([1, 2], [0]);
  expect(await machines.runs[0].member.fatal).toMatch(/should be part of .* keeps its files/);
  await machines.stop(0);
  await expect(machines.start(0, [0]).started).rejects.toThrow("should be part of");
  expect(await machines.keys(1)).toEqual(["real"]);
  for (const { log } of machines.runs) expect(log()).not.toMatch(/member remove|will be removed/);

  await machines.stop(1, 2);
  await machines.serve([0]);
  expect(await machines.keys(0)).toEqual(["stray"]);
});

test("an old copy of the first member does not serve while the others are silent", async ({
  machines,
  expect,
}) => {
  await machines.serve([0]);
  await machines.stop(0);
  machines.copy(0, "copy");
  await machines.serve(THREE);
  await machines.stop(...THREE);
  machines.swap(0, "copy");
  const silent = createServer((socket) => socket.on("error", () => {}).resume());
  await once(silent.listen(machines.ports[1], "127.0.0.1"), "listening");
  const copy = machines.start(0, THREE);
  try {
    await expect.poll(copy.log).toContain(`cannot be asked runs at ${machines.url(1)}`);
    machines.start(2, THREE);
    await expect(copy.started).rejects.toThrow();
    expect(machines.hasMovedAside(0)).toBe(false);
  } finally {
    silent.close();
  }
});

test("volumes that return after an empty bootstrap are neither mixed nor moved aside", async ({
  machines,
  expect,
}) => {
  await machines.serve(THREE);
  await machines.put(0, "old");
  await machines.identified(expect, ...THREE);
  await machines.stop(...THREE);
  for (const n of THREE) renameSync(machines.volume(n), machines.volume(`old${n}`));
  await machines.serve(THREE);
  await machines.put(2, "new");
  await machines.stop(0, 1);
  for (const n of [0, 1]) machines.swap(n, `old${n}`);
  await machines.serve([0, 1], THREE);
  expect(await machines.runs[2].member.fatal).toContain("history");
  expect(await machines.keys(0)).toEqual(["old"]);
  expect(THREE.some((n) => machines.hasMovedAside(n))).toBe(false);

  await machines.stop(2);
  renameSync(machines.volume(2), machines.volume("new2"));
  await machines.serve([2], THREE);
  expect(await machines.keys(2)).toEqual(["old"]);
});

test("former members join the cluster that was forced while they were down", async ({ machines, expect }) => {
  await machines.serve(THREE);
  await machines.identified(expect, ...THREE);
  await machines.stop(...THREE);
  await machines.start(0, THREE, "--force-new-cluster").started;
  await machines.put(0, "forced");
  await machines.stop(0);
  await machines.serve([0], THREE);
  await machines.serve([1, 2], THREE);
  expect(await machines.keys(2)).toEqual(["forced"]);
  expect(THREE.map((n) => machines.hasMovedAside(n))).toEqual([false, true, true]);
});

test("a member that joins has the history ID of its cluster before its first message", async ({
  machines,
  expect,
}) => {
  await machines.serve([0]);
  await machines.identified(expect, 0);
  await machines.stop(0);
  await machines.serve([0, 1]);
  const log = machines.runs[1].log();
  const beforeRaftMessages = log.slice(0, log.indexOf("elected leader"));
  expect(log).toContain("elected leader");
  expect(beforeRaftMessages).toContain("the data has a history ID");
});

test("requests for another host name delay a bootstrap only while they last", async ({
  machines,
  expect,
}) => {
  const run = machines.start(0, [0, 1]);
  const headers = { host: "m2.other:2380", "x-etcd-cluster-id": "c1" };
  let responses = 0;
  const stray = setInterval(() => {
    const request = get(`${machines.url(0)}/raft/stream/message/1`, { headers }, (response) => {
      response.resume();
      responses++;
    });
    request.on("error", () => {});
  }, 50);
  try {
    machines.start(1, [0, 1]);
    await expect.poll(run.log).toContain("a member of a running cluster is connecting");
    // The requests must span several rounds of polling.
    responses = 0;
    await expect.poll(() => responses).toBeGreaterThan(20);
  } finally {
    clearInterval(stray);
  }
  await run.started;
  expect(await machines.members(1)).toBe(machines.list([0, 1]));
});

test.for([2, 30])(
  "a member keeps its data apart from a majority that went on from old copies with %i writes",
  async (writes, { machines, expect }) => {
    await machines.serve(THREE);
    await machines.identified(expect, ...THREE);
    await machines.stop(...THREE);
    for (const n of [1, 2]) machines.copy(n, `copy${n}`);
    await machines.serve(THREE);
    const own = Array.from({ length: 10 }, (_, i) => `own${i}`);
    for (const key of own) await machines.put(0, key);
    await machines.stop(...THREE);
    for (const n of [1, 2]) machines.swap(n, `copy${n}`);
    await machines.serve([1, 2], THREE);
    for (let i = 0; i < writes; i++) await machines.put(1, `other${i}`);

    expect(await machines.start(0, THREE).member.fatal).toContain("This member still has those writes");
    await machines.put(1, "later");
    expect(await machines.keys(2)).toHaveLength(writes + 1);
    await machines.stop(...THREE);
    await machines.start(0, [0], "--force-new-cluster").started;
    expect(await machines.keys(0)).toEqual(own);
  },
);

test("the only member moves by growing and then shrinking, and stops a machine that has started alone", async ({
  machines,
  expect,
}) => {
  await Promise.all([machines.serve([0]), machines.serve([2])]);
  await machines.put(0, "real");
  await machines.stop(0);
  await machines.serve([0], [2]);
  expect(await machines.runs[2].member.fatal).toContain(
    "m0 is running in a cluster that this member should be part of",
  );
  await machines.stop(2);
  expect(await machines.start(2, [2]).member.fatal).toContain("It stops and keeps its files");
  await machines.stop(0, 2);

  await machines.serve([1, 0]);
  await machines.stop(1);
  await machines.serve([1]);
  await machines.stop(0);
  const old = machines.start(0, [1]);
  await expect.poll(old.log).toContain("permanently removed");
  await expect.poll(() => machines.members(1)).toBe(machines.list([1]));
  expect(await machines.keys(1)).toEqual(["real"]);
});
