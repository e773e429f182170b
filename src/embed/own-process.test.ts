// Tests embedded servers in child processes, for behavior that would harm the test's own process. Like an
// application, they use the compiled package.

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, expect, test } from "vitest";

const EMBED = resolve(import.meta.dirname, "../../dist/embed/index.js");

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "etcd-program-"));
});

afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** Runs a module that has `Etcd`, in an empty directory. @returns what it prints */
async function run(text: string): Promise<string> {
  const file = join(folder, "program.mjs");
  writeFileSync(file, `import { Etcd } from ${JSON.stringify(EMBED)};\n${text}`);
  const { stdout } = await promisify(execFile)(process.execPath, [file], { cwd: folder, timeout: 50_000 });
  return stdout;
}

test("node:cluster workers do not share the ports of their servers", async () => {
  const printed = await run(`
    import cluster from "node:cluster";
    if (cluster.isPrimary) {
      const ports = [];
      cluster.on("message", (_, port) => {
        if (ports.push(port) < 2) return;
        console.log(ports[0] === ports[1] ? "the same port" : "two ports");
        process.exit();
      });
      for (const _ of "ab") cluster.fork();
    } else {
      const listenClientUrls = ["http://127.0.0.1:0"];
      const etcd = await Etcd.start({ listenPeerUrls: [], listenClientUrls }, { memory: true });
      process.send(etcd.clientPort());
    }`);
  expect(printed).toBe("two ports\n");
});

test("a server keeps its files when the application changes its working directory", async () => {
  const printed = await run(`
    const settings = { dataDir: "data", listenPeerUrls: [], listenClientUrls: [] };
    const etcd = await Etcd.start(settings, { onFatal: (error) => console.log(error.message) });
    process.chdir("/");
    await etcd.client().kv.put("k", "v");
    await etcd.client().maintenance.defragment();
    await etcd.stop();
    process.chdir(${JSON.stringify(folder)});
    const again = await Etcd.start(settings);
    console.log((await again.client().kv.get("k")).kvs[0].version);
    await again.stop();`);
  expect(printed).toBe("1\n");
});
