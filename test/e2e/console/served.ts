// `etcdctl console` in a process of its own.

import { spawn } from "node:child_process";
import { join } from "node:path";
import { ownBin } from "../../support/index.js";

export interface Served {
  readonly url: string;
  readonly host: string;
  stop(): void;
}

/** @param flags say which cluster */
export async function serveConsole(...flags: readonly string[]): Promise<Served> {
  const child = spawn(process.execPath, [join(ownBin(), "etcdctl"), "console", ...flags]);
  const url = await new Promise<string>((resolve, reject) => {
    child.stdout.once("data", (text) => resolve(String(text).trim()));
    child.once("close", () => reject(new Error("etcdctl console has ended")));
  });
  return { url, host: new URL(url).host, stop: () => child.kill("SIGTERM") };
}
