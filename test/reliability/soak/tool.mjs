// Runs this checkout's etcdctl and etcdutl.

import { execFile } from "node:child_process";
import { resolve } from "node:path";
import { promisify } from "node:util";

const TIMEOUT_MS = 300_000;

/** @param {"etcdctl" | "etcdutl"} tool @param {string[]} args @returns {Promise<string>} the standard output */
export async function runTool(tool, args) {
  const launcher = resolve(import.meta.dirname, "../../../bin", tool);
  const { stdout } = await promisify(execFile)(process.execPath, [launcher, ...args], {
    timeout: TIMEOUT_MS,
  });
  return stdout;
}
