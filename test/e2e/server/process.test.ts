// The process as scripts, supervisors and other tools see it: like etcd, not like Node.

import { execFileSync, spawnSync } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#client";
import { freePort, newMember } from "../../support/index.js";

/** A program in Go goes on. Node's defaults are its debugger for the first, and death. */
const IGNORED = ["SIGUSR1", "SIGUSR2", "SIGALRM", "SIGIO", "SIGPWR", "SIGXCPU", "SIGXFSZ"] as const;

/**
 * A signal that comes while Node starts has opened the debugger before any code of ours runs. Threads load
 * this too.
 */
const EARLY_SIGNAL = `if (require("node:worker_threads").isMainThread) {
  process.kill(process.pid, "SIGUSR1");
  while (!require("node:inspector").url()) {}
}`;

test.runIf(process.platform === "linux")(
  "a member's process is named etcd, survives the signals that etcd ignores, and prints only log lines",
  async () => {
    const root = mkdtempSync(join(tmpdir(), "etcd-process-"));
    const library = join(root, "library.cjs");
    writeFileSync(library, `process.emitWarning("look out", "LibraryWarning");\n${EARLY_SIGNAL}`);
    const member = await newMember("process", [], join(root, "d")).reservePorts();
    const debuggerPort = await freePort();
    const options = `--require ${library} --inspect-port=127.0.0.1:${debuggerPort}`;
    const etcd = member.launch([], { env: { NODE_OPTIONS: options } });
    onTestFinished(async () => {
      await etcd.stop("SIGKILL");
      rmSync(root, { recursive: true });
    });
    await etcd.ready();

    const about = (name: string): string => readFileSync(`/proc/${etcd.child.pid}/${name}`, "utf8");
    expect(about("comm")).toBe("etcd\n");
    expect(about("cmdline").replace(/\0*$/, "")).toBe(["etcd", ...etcd.child.spawnargs.slice(2)].join(" "));

    for (const signal of IGNORED) etcd.child.kill(signal);
    const client = new Client({ endpoints: [member.endpoint] });
    for (let i = 0; i < 20; i++) await client.kv.put("k", "v");
    client.close();
    await expect(fetch(`http://127.0.0.1:${debuggerPort}/json/version`)).rejects.toThrow("fetch failed");

    expect(await etcd.stop()).toEqual({ code: null, signal: "SIGTERM" });
    expect(etcd.lines).toContainEqual(
      expect.objectContaining({ level: "warn", msg: "look out", kind: "LibraryWarning" }),
    );
    const others = etcd.stderr.split("\n").filter((line) => line !== "" && !line.startsWith("{"));
    expect(others).toEqual([
      expect.stringMatching(/^Debugger listening/),
      expect.stringMatching(/^For help/),
    ]);
  },
);

test.runIf(process.platform === "linux")(
  "a member stops although the reader of its log has stalled",
  async () => {
    const root = mkdtempSync(join(tmpdir(), "etcd-process-"));
    const pipe = join(root, "pipe");
    execFileSync("mkfifo", [pipe]);
    const reader = openSync(pipe, "r+");
    const member = await newMember("process", [], join(root, "d")).reservePorts();
    const etcd = member.launch([`--log-outputs=stderr,${pipe}`]);
    onTestFinished(async () => {
      await etcd.stop("SIGKILL");
      closeSync(reader);
      rmSync(root, { recursive: true });
    });
    await etcd.ready();
    spawnSync("dd", ["if=/dev/zero", `of=${pipe}`, "bs=1", "oflag=nonblock"]);
    expect(await etcd.stop()).toEqual({ code: null, signal: "SIGTERM" });
  },
  25_000,
);
