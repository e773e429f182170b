// Runs a scenario that changes its network, in a network namespace of its own.

import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

/** The end of the program ends its members, and with them their networks. */
const UNSHARE = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];

/** Runs the script with a temporary directory as its first argument, and returns the JSON that it prints. */
export async function runInOwnNetwork(script: string, ...args: readonly string[]): Promise<unknown> {
  const directory = await mkdtemp(join(tmpdir(), "etcd-test-packets-"));
  try {
    const { stdout } = await promisify(execFile)("unshare", [
      ...UNSHARE,
      process.execPath,
      script,
      directory,
      ...args,
    ]);
    return JSON.parse(stdout);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
