// Tests that all output of the three commands reaches a pipe, and that they exit silently when its reader
// goes away.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { newMember, ownBin } from "../../support/index.js";

interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a line of the shell in which `etcd`, `etcdctl` and `etcdutl` are ours. */
async function sh(line: string, env: NodeJS.ProcessEnv = {}): Promise<Outcome> {
  const names = ["etcd", "etcdctl", "etcdutl"];
  const functions = names.map(
    (name) => `${name}() { "${process.execPath}" "${join(ownBin(), name)}" "$@"; }`,
  );
  const script = `${functions.join("\n")}\n${line}`;
  const child = spawn("bash", ["-c", script], { env: { ...process.env, ...env } });
  const outcome = { stdout: "", stderr: "" };
  child.stdout.setEncoding("latin1").on("data", (text: string) => (outcome.stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (outcome.stderr += text));
  const code = await new Promise<number | null>((resolve) => child.once("close", resolve));
  return { ...outcome, code };
}

test("a large value reaches a slow reader complete, and a command exits when its reader does", async () => {
  await using etcd = await newMember("embedded").start();
  const env = { ETCDCTL_ENDPOINTS: etcd.endpoint };
  const large = "head -c 1000000 /dev/zero | tr '\\0' x";
  const [whole] = [
    await sh(
      `${large} | etcdctl put k && etcdctl get k --print-value-only | (sleep 0.3; wc -c | tr -d ' ')`,
      env,
    ),
  ];
  expect(whole).toEqual({ code: 0, stdout: "OK\n1000001\n", stderr: "" });
  const cut = await sh('etcdctl get k | head -c 1; echo "$PIPESTATUS"', env);
  expect(cut).toEqual({ code: 0, stdout: "k141\n", stderr: "" });
});

test("other programs can still write to the same pipe", async () => {
  await using etcd = await newMember("embedded").start();
  const line =
    "(etcdctl top --interval=1s --count=4 & sleep 3; head -c 300000 /dev/zero; wait) | (sleep 5; LC_ALL=C tr -dc '\\0' | wc -c | tr -d ' ')";
  const outcome = await sh(line, { ETCDCTL_ENDPOINTS: etcd.endpoint });
  expect(outcome).toEqual({ code: 0, stdout: "300000\n", stderr: "" });
});

test("each command of a script reads its own line of the passwords", async () => {
  await using etcd = await newMember("embedded").start();
  const env = { ETCDCTL_ENDPOINTS: etcd.endpoint };
  const script = `(printf 'a\\nb\\nc\\n'; sleep 5; printf 'c\\nrest') | (
    for name in root eve; do etcdctl user add $name --interactive=false; done
    etcdctl user add bob; cat)
    etcdctl user grant-role root root; etcdctl auth enable
    for user in root:a eve:b bob:c; do etcdctl --user $user auth status | head -1; done`;
  const { stdout, stderr } = await sh(script, env);
  expect(stderr).toBe("");
  expect(stdout).toMatch(/User bob created\nrest/);
  expect(stdout.match(/Status: true/g)).toHaveLength(3);
});

// Node decodes them as UTF-8, and only /proc has the original bytes.
test.runIf(process.platform === "linux")(
  "variables and arguments keep bytes that are not UTF-8",
  async () => {
    await using etcd = await newMember("embedded").start();
    const words = String.raw`'' "it's" 'a\c%s' $'\x817\x88\n'`;
    const line = String.raw`export DIR=$'M\xfcller'; etcdctl lock l printenv DIR; etcdctl lock l printf '[%s]' ${words}`;
    const outcome = await sh(line, { ETCDCTL_ENDPOINTS: etcd.endpoint });
    expect(outcome).toEqual({ code: 0, stdout: "M\xfcller\n[][it's][a\\c%s][\x817\x88\n]", stderr: "" });
  },
);

test("help texts and errors end quietly on a closed pipe too, and keep the exit code", async () => {
  const line =
    'etcdctl nope 2>&1 | (sleep 0.3; head -c 5); echo " $PIPESTATUS"; etcdutl nope 2>&1 | head -c 5; etcd -h | true';
  expect(await sh(line)).toMatchObject({
    stdout: "Error 1\nError",
    stderr: expect.stringContaining("Usage:") as string,
  });
});

test("a member exits when the reader of its log does", async () => {
  const folder = await mkdtemp(join(tmpdir(), "reader-gone-"));
  const urls =
    "--listen-client-urls http://127.0.0.1:0 --advertise-client-urls http://127.0.0.1:1 --listen-peer-urls http://127.0.0.1:0";
  const line = `etcd --data-dir ${folder} ${urls} 2>&1 | head -1 >/dev/null; echo "$PIPESTATUS"`;
  expect(await sh(line)).toEqual({ code: 0, stdout: "141\n", stderr: "" });
  await rm(folder, { recursive: true });
});

test.runIf(existsSync("/dev/full"))(
  "output to a full disk is an error, not a success",
  async () => {
    const { code, stderr } = await sh("etcdctl version >/dev/full");
    expect([code, stderr]).toEqual([6, expect.stringContaining("Error: the output is incomplete: ENOSPC")]);
  },
  60_000,
);

test("a command under nohup outlives the terminal that it was started from", async () => {
  await using etcd = await newMember("embedded").start();
  const args = ["--endpoints", etcd.endpoint, "lock", "l"];
  const lock = spawn(process.execPath, [join(ownBin(), "etcdctl"), ...args]);
  await once(lock.stdout, "data");
  lock.kill("SIGHUP");
  lock.kill("SIGTERM");
  expect(await once(lock, "close")).toEqual([0, null]);
});
