// Bundles a test, and runs it in network, mount and PID namespaces of its own. It reaches no other machine, and
// the kernel removes all of its processes and mounts when it exits. The logs of a failed run are kept.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { rolldown } from "rolldown";

export const root = resolve(import.meta.dirname, "../../..");
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
export const RELEASED_IMAGE = join(root, `release/etcd-${version}-linux.oci.tar`);

export function fail(message) {
  console.error(message);
  process.exit(2);
}

/**
 * @param name the test's directory in test/ecosystem/
 * @param input its entry points by name. `main` is started, and gets `options` and its directory as JSON.
 */
export async function launch(name, input, options) {
  if (process.platform !== "linux" || process.getuid() !== 0) fail(`run the suite ${name} as root on Linux`);
  if (!existsSync(options.archive))
    fail(`${options.archive} is missing: npm run release -- linux-${process.arch}`);

  const directory = mkdtempSync(join(tmpdir(), `etcd-test-${name}-`));
  const bundle = await rolldown({ cwd: join(root, "test/ecosystem", name), input, platform: "node" });
  await bundle.write({ dir: directory, entryFileNames: "[name].mjs", chunkFileNames: "[name].mjs" });
  await bundle.close();

  const namespaces = ["--net", "--pid", "--mount-proc", "--kill-child"];
  const main = [process.execPath, join(directory, "main.mjs"), JSON.stringify({ ...options, directory })];
  const test = spawn("unshare", [...namespaces, ...main], { stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => test.kill("SIGKILL"));
  const [code] = await once(test, "exit");

  rmSync(code === 0 ? directory : join(directory, "images"), { recursive: true, force: true });
  if (code !== 0) console.error(`The test's files and logs are in ${directory}`);
  process.exitCode = code ?? 1;
}
