// Gives the harness of member.ts to scripts. They run on plain Node, which cannot run all of TypeScript's
// syntax, so this module compiles the harness when it is loaded.

import { randomUUID } from "node:crypto";
import { rmSync } from "node:fs";
import { basename, join } from "node:path";
import { build } from "rolldown";

/**
 * Compiles and imports TypeScript modules of the tests.
 * @param {readonly string[]} paths relative to this directory, without the extension
 * @returns {Promise<any[]>}
 */
export async function importCompiled(paths) {
  // programs.ts finds the checkout two directories above itself, so the bundle must be at the same depth.
  const dir = join(import.meta.dirname, `../../.cache/harness-${randomUUID()}`);
  await build({
    input: Object.fromEntries(paths.map((path) => [basename(path), join(import.meta.dirname, `${path}.ts`)])),
    platform: "node",
    // Scripts start only processes, so the server that an embedded member would load is left out.
    external: [/^#/, /\/src\/cli\//],
    resolve: { extensionAlias: { ".js": [".ts"] } },
    output: { dir },
  });
  const modules = await Promise.all(paths.map((path) => import(join(dir, `${basename(path)}.js`))));
  rmSync(dir, { recursive: true });
  return modules;
}

const names = ["etcd-process", "eventually", "io-threads", "member", "place", "ports", "shortcuts"];
const [etcdProcess, polling, ioThreads, member, place, ports, shortcuts] = await importCompiled(names);

export const { EtcdProcess } = etcdProcess;
export const { eventually } = polling;
export const { ioThreadsSwitch } = ioThreads;
export const { newMember } = member;
export const { newPlaces } = place;
export const { freePort } = ports;
export const { countShortcuts, describeShortcuts } = shortcuts;
