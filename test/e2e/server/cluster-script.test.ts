// `npm run cluster`: three members that serve, survive the loss of one, and leave nothing behind.

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { afterEach, expect, test } from "vitest";
import { utf8Text } from "#base";
import { Client } from "#client";
import { freePort } from "../../support/index.js";

const SCRIPT = resolve(import.meta.dirname, "../../../scripts/cluster.mjs");
let script: ChildProcess | undefined;

afterEach(() => script?.kill("SIGTERM"));

/** Two of the script's three port ranges can be those of outgoing connections, so a start may lose a port. */
async function begin() {
  for (let attempt = 1; ; attempt++) {
    const started = await start();
    try {
      await started.shows(/serve clients at/);
      return started;
    } catch (error) {
      if (attempt === 3 || !/address already in use/.test(String(error))) throw error;
    }
  }
}

async function start() {
  const child = spawn(process.execPath, [SCRIPT, "--port", String(await freePort())], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  script = child;
  const exit = new Promise((done) => child.once("exit", done));
  const end = new Promise((done) => child.stdout.once("end", done));
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    output += text;
  });
  const shows = async (text: RegExp): Promise<RegExpExecArray> => {
    for (;;) {
      const found = text.exec(output);
      if (found !== null) return found;
      if (child.stdout.readableEnded) throw new Error(`the script ended without ${text}:\n${output}`);
      await Promise.race([new Promise((done) => child.stdout.once("data", done)), end]);
    }
  };
  return { child, exit, shows };
}

test("a cluster keeps serving without the member that was killed, and is removed at the end", async () => {
  const { child, exit, shows } = await begin();
  const [, endpoints] = await shows(/serve clients at (\S+)/);
  const client = new Client({ endpoints: endpoints.split(",") });
  await client.kv.put("k", "before");
  child.stdin.write("1\n");
  await shows(/infra1 ended: SIGKILL/);
  await client.kv.put("k", "after");
  const { kvs } = await client.kv.get("k");
  expect(utf8Text(kvs[0].value)).toBe("after");
  client.close();

  const [, dataDir] = await shows(/data-dir=(\S+)/);
  expect(existsSync(dataDir)).toBe(true);
  child.kill("SIGINT");
  expect(await exit).toBe(0);
  expect(existsSync(dirname(dataDir))).toBe(false);
});

test("a cluster stops when its terminal closes", async () => {
  const { child, exit, shows } = await begin();
  const [, dataDir] = await shows(/data-dir=(\S+)/);
  child.stdout.destroy();
  child.kill("SIGHUP");
  expect(await exit).toBe(0);
  expect(existsSync(dirname(dataDir))).toBe(false);
});
