// Data directories that earlier releases wrote (make.mjs) open without loss: today's member responds as the
// release did, and today's workers finish its jobs.

import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Client } from "#client";
import { runOurs, runOurUtl } from "../cli/in-process.js";
import { freePort, newMember, type ProcessMember } from "../support/index.js";

interface Answer {
  readonly args: readonly string[];
  readonly output: string;
}

const ARCHIVES = readdirSync(import.meta.dirname).filter((name) => name.endsWith(".tar.gz"));

/**
 * The restart caches in each archive. Whether a member uses or ignores them, its responses must be the same.
 */
const CACHES: Readonly<Record<string, readonly string[]>> = {
  "fafbd25b.tar.gz": ["one/member/keys.index"],
  "8d5462df.tar.gz": ["one/member/keys.index", "one/member/keys.heads", "m2/member/keys.heads"],
};

describe.each(ARCHIVES)("%s", (archive) => {
  let folder = "";
  let answers: Readonly<Record<string, readonly Answer[]>> = {};
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "releases-"));
    execFileSync("tar", ["-xzf", join(import.meta.dirname, archive), "-C", folder]);
    answers = JSON.parse(readFileSync(join(folder, "answers.json"), "utf8"));
    expect((CACHES[archive] ?? []).filter((path) => !existsSync(join(folder, path)))).toEqual([]);
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  test("a cluster of one", () => expectAnswers("one", answers.one));

  // The others of its cluster are gone: it goes on alone.
  test.runIf(archive !== "4bf73d9.tar.gz")("a member of three that was killed", () =>
    expectAnswers("m2", answers.three, ["--force-new-cluster"]),
  );

  test("a copy of its database alone", async () => {
    const [copy, dataDir] = [join(folder, "copy.db"), join(folder, "restored")];
    const databases = ["db.lmdb", "db"].map((name) => join(folder, "one/member/snap", name));
    copyFileSync(databases.find(existsSync)!, copy);
    const options = ["--skip-hash-check", "--data-dir", dataDir, "--name", "restored"];
    const urls = [
      "--initial-cluster",
      "restored=http://localhost:1",
      "--initial-advertise-peer-urls",
      "http://localhost:1",
    ];
    expect(await runOurUtl("snapshot", "restore", copy, ...options, ...urls)).toMatchObject({ code: 0 });
    // The log may have had later writes.
    const isOld = ({ args }: Answer): boolean => args.includes("--rev");
    await expectAnswers("restored", answers.one.filter(isOld), ["--force-new-cluster"]);
  });

  test.runIf(archive === "8d5462df.tar.gz")("a work queue with a job in every state", async () => {
    const member = await memberIn("queue");
    try {
      await member.start();
      await using client = new Client({ endpoints: [member.endpoint] });
      await expectJobsToRun(client);
    } finally {
      await member.stop();
    }
  });

  async function memberIn(name: string, flags: string[] = []): Promise<ProcessMember> {
    const peerPort = await freePort();
    const initialCluster = `${name}=http://127.0.0.1:${peerPort}`;
    return newMember("process", flags, join(folder, name), { name, peerPort, initialCluster, state: "new" });
  }

  async function expectAnswers(
    name: string,
    expected: readonly Answer[],
    flags: string[] = [],
  ): Promise<void> {
    const member = await memberIn(name, flags);
    try {
      await member.start();
      for (const { args, output } of expected) {
        const { stdout, stderr } = await runOurs({ args: ["--endpoints", member.endpoint, ...args] });
        expect(contentOf(stdout), stderr).toEqual(contentOf(output));
      }
    } finally {
      await member.stop();
    }
  }
});

/** The jobs are those of `fillQueue` in make.mjs. */
async function expectJobsToRun(client: Client): Promise<void> {
  for (const key of ["with/slashes", "later"])
    expect(await client.enqueue("jobs/", "twin", { key })).toBe(false);
  for await (const failed of client.failedJobs("jobs/")) {
    expect(failed).toMatchObject({ id: "given up", error: expect.stringContaining("no such customer") });
    expect(await failed.retry()).toBe(true);
  }
  const starts: string[] = [];
  const stop = new AbortController();
  await client.work("jobs/", { signal: stop.signal }, async (job, { attempt, finish }) => {
    await finish([]);
    if (starts.push(`${job}, attempt ${attempt}`) === 6) stop.abort();
  });
  expect(starts[0]).toBe("urgent, attempt 1");
  expect(starts.slice(1).sort()).toEqual([
    "due, attempt 1",
    "failed once, attempt 2",
    "given up, attempt 1",
    "interrupted, attempt 2",
    "waiting, attempt 1",
  ]);
  const { kvs } = await client.kv.get("jobs/delayed/", { prefix: true });
  expect(kvs.map(({ value }) => JSON.parse(Buffer.from(value).toString()))).toEqual(["in a thousand years"]);
}

/** Without what differs between two members or two lives of one. */
function contentOf(output: string): unknown {
  if (!/^[[{]/.test(output)) return output;
  const drop = (name: string, value: unknown) =>
    name === "header" || name === "Endpoint" ? undefined : value;
  return JSON.parse(output, drop);
}
