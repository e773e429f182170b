#!/usr/bin/env node
// npm run test:kubernetes [-- OPTIONS]
//
// Runs the commands of docs/kubernetes.md on a kubeadm cluster of three nodes, under writes through the API
// server. Needs root on Linux, the Go etcd (REFERENCE_ETCD_BIN) and Kubernetes (scripts/kubernetes, or KUBE_BIN).
//
//   --short          only takes over, upgrades and goes back, with keys that are faster to generate
//   --api-servers N  starts an API server on N of the nodes (default 1), and writes through each of them
//   --image FILE     tests this OCI archive instead of the one in release/
//
// The test runs in network, mount and PID namespaces of its own. It reaches no other machine, and the kernel
// removes all of its processes and mounts when it exits. The logs of a failed run are kept.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { rolldown } from "rolldown";

const root = resolve(import.meta.dirname, "../..");
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const { values } = parseArgs({
  options: {
    short: { type: "boolean", default: false },
    "api-servers": { type: "string", default: "1" },
    image: { type: "string", default: join(root, `release/etcd-${version}-linux.oci.tar`) },
  },
});

function fail(message) {
  console.error(`test:kubernetes: ${message}`);
  process.exit(2);
}

if (process.platform !== "linux" || process.getuid() !== 0) fail("run it as root on Linux");
if (!/^[123]$/.test(values["api-servers"])) fail("--api-servers must be 1, 2 or 3");
if (!existsSync(values.image)) fail(`${values.image} is missing: npm run release -- linux-${process.arch}`);

const directory = mkdtempSync(join(tmpdir(), "etcd-test-kubernetes-"));
const bundle = await rolldown({
  cwd: import.meta.dirname,
  input: { main: "./main.ts", kubelet: "./kubelet/main.ts" },
  platform: "node",
});
await bundle.write({ dir: directory, entryFileNames: "[name].mjs", chunkFileNames: "[name].mjs" });
await bundle.close();

const options = {
  directory,
  guide: join(root, "docs/kubernetes.md"),
  archive: resolve(values.image),
  isShort: values.short,
  apiServerCount: Number(values["api-servers"]),
};
const namespaces = ["--net", "--pid", "--mount-proc", "--kill-child"];
const main = [process.execPath, join(directory, "main.mjs"), JSON.stringify(options)];
const test = spawn("unshare", [...namespaces, ...main], { stdio: "inherit" });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => test.kill("SIGKILL"));
const [code] = await once(test, "exit");

rmSync(code === 0 ? directory : join(directory, "images"), { recursive: true, force: true });
if (code !== 0) console.error(`The files and logs of the nodes are in ${directory}`);
process.exitCode = code ?? 1;
