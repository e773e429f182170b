// Tests the rule that `etcdctl lock` holds its lock until all processes of its command have ended, and ends them all
// if it loses the lock or is stopped: for each way to start a process, and each way to stop.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Client } from "#client";
import { Etcd } from "#embed";
import { testDirectory, until } from "#testing";
import { ownBin } from "../../support/index.js";

/** Works until the file `running` is gone, and needs a moment to clean up after a signal. */
const STEP = `trap 'echo signal >>signals; sleep "\${1:-0.5}"; echo clean >cleaned; exit 1' TERM INT
echo $$ >pid.new; mv pid.new pid
while [ -e running ] && [ ! -e finish ]; do sleep 0.1; done`;
const WAIT = "while [ -e running ]; do sleep 0.1; done";
const DAEMON = 'env -i PATH="$PATH" setsid -f sh step >/dev/null 2>&1';
const WITHOUT_FFI = ["env", "NODE_OPTIONS=--no-experimental-ffi"];
const WAITING = "etcdctl waits for its processes";

let cluster: Awaited<ReturnType<typeof Etcd.cluster>>;
let client: Client;
let locks = 0;

beforeAll(async () => {
  cluster = await Etcd.cluster(1, { memory: true });
  client = cluster.client();
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Runs a script under a new lock, in a process group of its own, and waits until its step works. */
async function startJob(
  script: string,
  { step = STEP, hasTerminal = false, shell = "exec WORDS", wrapper = [] as string[] } = {},
) {
  const [cwd, name] = [testDirectory(), `job${locks++}`];
  const path = (file: string) => join(cwd, file);
  for (const [file, text] of Object.entries({ step, script, running: "" })) writeFileSync(path(file), text);
  const words = [process.execPath, join(ownBin(), "etcdctl"), "--endpoints", cluster.endpoints[0], "lock"];
  words.push("--ttl=600", name, "sh", "script");
  const [program, ...args] = hasTerminal
    ? ["script", "-qec", shell.replace("WORDS", `'${words.join("' '")}'`), "/dev/null"]
    : [...wrapper, ...words];
  const child = spawn(program, args, { cwd, detached: true });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exit = once(child, "exit").then(([code]) => code);
  const job = {
    child,
    exit,
    path,
    stderr: "",
    holders: async () => (await client.kv.get(`${name}/`, { prefix: true })).kvs,
    isWorking(): boolean {
      const pid = readFileSync(path("pid"), "utf8").trim();
      return existsSync(`/proc/${pid}/cwd`);
    },
  };
  child.stderr.on("data", (data) => {
    job.stderr += data;
  });
  await until(() => existsSync(path("pid")));
  return job;
}

type Job = Awaited<ReturnType<typeof startJob>>;

const STOPS: [string, (job: Job) => unknown][] = [
  ["SIGTERM", ({ child }) => child.kill("SIGTERM")],
  ["SIGINT", ({ child }) => child.kill("SIGINT")],
  ["Ctrl-C", ({ child }) => process.kill(-child.pid!, "SIGINT")],
  ["SIGTERM for the group", ({ child }) => process.kill(-child.pid!, "SIGTERM")],
  ["SIGKILL", ({ child }) => child.kill("SIGKILL")],
  ["the loss of the lock", async ({ holders }) => client.lease.revoke((await holders())[0].lease)],
];

describe.runIf(process.platform === "linux")("etcdctl lock", () => {
  test("without node:ffi, the command runs, and its step is stopped when the lock is lost", async () => {
    const job = await startJob("sh step; true", { wrapper: WITHOUT_FFI });
    await client.lease.revoke((await job.holders())[0].lease);
    expect(await job.exit).toBe(1);
    await until(() => existsSync(job.path("cleaned")));
  });

  test.each(STOPS.slice(4))(
    "without node:ffi, a step that ignores SIGTERM and outlives its script is killed after %s",
    async (_, stop) => {
      const step = STEP.replace(/^trap.*/, "trap '' TERM");
      const job = await startJob("sh step; true", { step, wrapper: WITHOUT_FFI });
      await stop(job);
      await expect.poll(job.isWorking).toBe(false);
    },
  );

  test("without node:ffi, a daemon that was seen at SIGTERM neither keeps the lock nor gets a signal", async () => {
    const job = await startJob("setsid -w sh step >/dev/null 2>&1; true", { wrapper: WITHOUT_FFI });
    job.child.kill("SIGTERM");
    await job.exit;
    expect([job.isWorking(), existsSync(job.path("signals"))]).toEqual([true, false]);
  });

  // A shell defers SIGINT until its step has ended. The stops in the third column miss that step, so SIGTERM follows.
  describe.each<[string, string, string[]?, typeof STOPS?]>([
    ["a step of the script", "sh step; true", ["SIGINT"]],
    ["a step in a process group of its own", "timeout 600 sh step; true", ["SIGINT", "Ctrl-C"]],
    ["a process whose parent has exited", `(sh step &); ${WAIT}`],
    ["a step that outlives the script", "sh step &"],
    ["a step in a session of its own", "setsid -w sh step; true", [], STOPS.slice(4)],
    ["a daemon", `${DAEMON}; ${WAIT}`, [], STOPS.slice(4)],
  ])("%s", (_, script, deferred = [], stops = STOPS) => {
    test.each(stops)("has ended after %s, before the lock is released", async (stop, run) => {
      const job = await startJob(script);
      await run(job);
      if (deferred.includes(stop)) job.child.kill("SIGTERM");
      // A further signal saves the grace period.
      await until(() => !job.isWorking() || job.stderr.includes(WAITING));
      if (job.isWorking()) job.child.kill("SIGTERM");
      if (stop === "SIGKILL") {
        await expect.poll(job.isWorking).toBe(false);
        expect(await job.holders()).toHaveLength(1);
      } else {
        if (stop.includes("loss")) expect(await job.exit).toBe(1);
        await expect.poll(job.holders).toEqual([]);
        expect(job.isWorking()).toBe(false);
      }
      expect(existsSync(job.path("cleaned"))).toBe(true);
    });
  });

  test("waits for a process that outlives the command, says so, and exits with the command's code", async () => {
    const job = await startJob("sh step & exit 3");
    await expect.poll(() => job.stderr).toContain(readFileSync(job.path("pid"), "utf8").trim());
    expect(await job.holders()).toHaveLength(1);
    writeFileSync(job.path("finish"), "");
    expect([await job.exit, await job.holders(), existsSync(job.path("signals"))]).toEqual([3, [], false]);
  });

  test.each(STOPS.slice(0, 4))(
    "gives a command one signal and all the time it needs after %s",
    async (_, stop) => {
      const job = await startJob("exec sh step 6");
      await stop(job);
      expect(await job.exit).toBe(1);
      expect([readFileSync(job.path("signals"), "utf8"), existsSync(job.path("cleaned"))]).toEqual([
        "signal\n",
        true,
      ]);
    },
  );

  test.each(STOPS.slice(4))("kills a process that ignores SIGTERM after %s", async (_, stop) => {
    const job = await startJob(`(sh step &); ${WAIT}`, { step: STEP.replace(/^trap.*/, "trap '' TERM") });
    await stop(job);
    await expect.poll(job.isWorking).toBe(false);
  });

  describe.each([
    ["the command", "exec sh step", STOPS.slice(0, 4)],
    ["a step of the script", "sh step; true", STOPS.slice(2, 4)],
    [
      "a step that gets the signal from its script",
      "trap 'kill $!; exit' TERM; sh step & wait",
      STOPS.slice(0, 1),
    ],
  ])("%s", (_, script, stops) => {
    test.each(stops)("gets one signal after %s, and its cleanup none", async (_, stop) => {
      const cleanup = 'timeout 60 sh -c "sleep 1; echo clean >cleaned"; exit 1';
      const job = await startJob(script, { step: STEP.replace(/sleep .*exit 1/, cleanup) });
      await stop(job);
      await job.exit;
      expect(["signals", "cleaned"].map((file) => readFileSync(job.path(file), "utf8"))).toEqual([
        "signal\n",
        "clean\n",
      ]);
    });
  });

  test("stops what the command has left after one signal", async () => {
    const job = await startJob("sh step; true");
    job.child.kill("SIGTERM");
    await job.exit;
    expect([job.isWorking(), readFileSync(job.path("signals"), "utf8")]).toEqual([false, "signal\n"]);
  });

  test("sends no second SIGTERM to a step that outlasts the grace period after one for the group", async () => {
    const job = await startJob("sh step 12; true", { step: STEP.replace("; echo clean", " && echo clean") });
    process.kill(-job.child.pid!, "SIGTERM");
    await job.exit;
    expect(existsSync(job.path("cleaned"))).toBe(true);
  });

  test("lets a pipeline finish within the grace period", async () => {
    const job = await startJob("(sh step; echo done) | tee log");
    job.child.kill("SIGTERM");
    await until(() => job.stderr.includes(WAITING));
    expect(await job.holders()).toHaveLength(1);
    writeFileSync(job.path("finish"), "");
    await job.exit;
    expect(readFileSync(job.path("log"), "utf8")).toBe("done\n");
  });

  test.each([
    ["the script", `${DAEMON}; ${WAIT}`],
    [
      "its cleanup",
      `trap 'rm pid; ${DAEMON}; until [ -s pid ]; do sleep 0.1; done; exit' TERM; touch pid; ${WAIT}`,
    ],
  ])("leaves a daemon that %s has started alone after SIGTERM", async (_, script) => {
    const job = await startJob(script);
    job.child.kill("SIGTERM");
    await job.exit;
    expect([await job.holders(), job.isWorking(), existsSync(job.path("signals"))]).toEqual([
      [],
      true,
      false,
    ]);
  });

  test.runIf(process.getuid?.() === 0)(
    "names a process that it may not signal, and claims no stop",
    async () => {
      const script = `exec setpriv --reuid 65534 sh -c 'echo $$ >&3; sleep 5' 3>pid`;
      const job = await startJob(script, { wrapper: ["setpriv", "--bounding-set", "-kill"] });
      await until(() => readFileSync(job.path("pid"), "utf8") !== "");
      await client.lease.revoke((await job.holders())[0].lease);
      expect(await job.exit).toBe(1);
      expect(job.stderr).toContain(`keep running: ${readFileSync(job.path("pid"), "utf8").trim()}`);
      expect(job.stderr).toContain("Error: the lock was lost while the command was running\n");
    },
  );

  test("lets a command that handles SIGTERM decide about its step", async () => {
    const job = await startJob("trap 'sleep 1; touch finish' TERM; sh step & wait; wait; true");
    job.child.kill("SIGTERM");
    expect([await job.exit, existsSync(job.path("signals"))]).toEqual([0, false]);
  });

  test.each([0, 3])("leaves a daemon alone if the command exits with %d", async (code) => {
    const job = await startJob(`setsid -f sh step >/dev/null 2>&1; exit ${code}`);
    expect([await job.exit, await job.holders(), job.isWorking()]).toEqual([code, [], true]);
  });

  test("holds the lock until it is stopped if the supervisor is killed", async () => {
    const job = await startJob("echo $PPID >supervisor; exec sh step");
    process.kill(Number(readFileSync(job.path("supervisor"), "utf8")), "SIGKILL");
    await expect.poll(() => job.stderr).toContain("To release the lock");
    expect(await job.holders()).toHaveLength(1);
    job.child.kill("SIGTERM");
    expect([await job.exit, await job.holders()]).toEqual([1, []]);
  });

  test.each([
    ["finishes a command with nohup", "echo $$ >shell; nohup WORDS >out 2>&1 & wait", true],
    ["ends a command without nohup", "WORDS & wait", false],
  ])("%s when its terminal hangs up", async (_, shell, isFinished) => {
    const script = "trap 'touch hangup; exit' HUP; sh step; sleep 0.5; touch finished";
    const job = await startJob(script, { hasTerminal: true, shell });
    job.child.kill("SIGKILL");
    await job.exit;
    if (!isFinished) return expect.poll(job.isWorking).toBe(false);
    await until(() => !existsSync(`/proc/${readFileSync(job.path("shell"), "utf8").trim()}/cwd`));
    writeFileSync(job.path("finish"), "");
    await expect.poll(job.holders).toEqual([]);
    expect(["finished", "hangup"].map((file) => existsSync(job.path(file)))).toEqual([true, false]);
  });

  test("passes on SIGTERM after a command has ignored SIGINT", async () => {
    const job = await startJob("exec sh step", {
      step: STEP.replace("\n", "\ntrap 'touch interrupted' INT\n"),
    });
    job.child.kill("SIGINT");
    await until(() => existsSync(job.path("interrupted")));
    job.child.kill("SIGTERM");
    await expect.poll(job.holders).toEqual([]);
  });

  test("lets a script see the end of a process whose parent has exited", async () => {
    const job = await startJob(
      "(sh step &); until [ -s pid ]; do sleep 0.1; done; touch finish; while kill -0 $(cat pid); do sleep 0.1; done",
    );
    expect(await job.exit).toBe(0);
  });

  test("lets a command read its terminal, and Ctrl-C ends it", async () => {
    const step = `${STEP.replace("while", "read word </dev/tty; echo $word >typed\nwhile")}`;
    const job = await startJob("sh step; true", { step, hasTerminal: true });
    job.child.stdin.write("yes\n");
    await expect.poll(() => readFileSync(job.path("typed"), "utf8")).toBe("yes\n");
    job.child.stdin.write("\x03");
    await job.exit;
    expect([await job.holders(), readFileSync(job.path("signals"), "utf8")]).toEqual([[], "signal\n"]);
  });
});
