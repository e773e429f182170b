// Tests that an idle client lets its process exit, and that an open watch keeps it running. Like an
// application, the process uses the compiled package.

import { execFile, spawn } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { RpcListener, RpcServer } from "#rpc";
import { until } from "#testing";

const root = resolve(import.meta.dirname, "../../..");
const run = promisify(execFile);
const server = new RpcServer();
const listener = new RpcListener({ rpc: server });

beforeAll(async () => {
  server.register("etcdserverpb.KV", "Put", "unary", (call) => call.reply(new Uint8Array(0)));
  server.register("etcdserverpb.Watch", "Watch", "bidi", () => undefined);
  await listener.listen({ host: "127.0.0.1", port: 0 });
});

afterAll(async () => {
  await listener.close();
  server.close();
});

function program(body: string): string[] {
  const client = JSON.stringify(join(root, "dist/client/index.js"));
  const text = `import { Client } from ${client};
    const client = new Client({ endpoints: ["127.0.0.1:${listener.port}"] });
    ${body}
    console.log("done");`;
  return ["--input-type=module", "-e", text];
}

test("an idle client lets the process exit", async () => {
  const { stdout } = await run(process.execPath, program('await client.kv.put("a", "b");'));
  expect(stdout).toBe("done\n");
});

test("watches and leases that were closed before a server responded let the process exit", async () => {
  const closing = `const away = new Client({ endpoints: ["127.0.0.1:1"], unreachableAfterMs: 1e9 });
    away.watch.create("a").close();
    away.lease.keepAlive(7n).close();`;
  const { stdout } = await run(process.execPath, program(closing));
  expect(stdout).toBe("done\n");
});

test("an open watch keeps the process running until it is closed", async () => {
  const watching = `const watcher = client.watch.create("a");
    process.stdin.once("data", () => { watcher.close(); process.stdin.destroy(); }).unref();
    for await (const response of watcher) console.log(response);`;
  const child = spawn(process.execPath, program(watching), { stdio: ["pipe", "pipe", "inherit"] });
  const streams = (): number => server.group.counters.streamsOpened;
  const before = streams();
  await until(() => streams() > before);
  expect(child.exitCode).toBe(null);
  child.stdin.write("close\n");
  expect(await new Promise((ended) => child.once("exit", ended))).toBe(0);
});
