// Builds the single executable for Linux: Node's binary with main.cjs as its script, and with every file of the
// installed package as an asset. main.cjs says how they are read.

import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { rolldown } from "rolldown";

/**
 * @param {object} parts
 * @param {string} parts.builder a Node that runs on this machine
 * @param {string} parts.node the binary to extend, which may be for another CPU
 * @param {string} parts.directory where the package is installed, as node_modules/etcd-ts
 * @param {string[]} parts.files the paths in that directory to include
 * @param {string} output
 */
export async function writeExecutable({ builder, node, directory, files }, output) {
  const work = mkdtempSync(join(tmpdir(), "etcd-executable-"));
  try {
    writeFileSync(join(work, "main.cjs"), await mainScript());
    writeFileSync(join(work, "empty"), "");
    const assets = { "/main.cjs": "main.cjs" };
    for (const file of files) {
      assets[`/${file}`] = join(directory, file);
      for (let at = dirname(file); at !== "."; at = dirname(at)) assets[`/${at}/`] = "empty";
    }
    const settings = {
      // The executable keeps this path, which must therefore be relative.
      main: "main.cjs",
      output,
      executable: node,
      assets,
      execArgv: ["--experimental-vfs"],
      disableExperimentalSEAWarning: true,
    };
    writeFileSync(join(work, "sea.json"), JSON.stringify(settings));
    execFileSync(builder, ["--build-sea=sea.json"], { cwd: work });
    chmodSync(output, 0o755);
  } finally {
    rmSync(work, { recursive: true });
  }
}

/** The script of an executable can load only Node's modules, so bin/launch.js is bundled into it. */
async function mainScript() {
  const cwd = resolve(import.meta.dirname, "../..");
  const made = await rolldown({ cwd, input: "scripts/release/main.cjs", platform: "node" });
  const { output } = await made.generate({ format: "cjs", comments: false });
  await made.close();
  return output[0].code;
}
