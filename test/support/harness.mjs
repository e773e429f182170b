// Gives the harness of member.ts to scripts. They run on plain Node, which cannot import TypeScript, so this
// module compiles the harness when it is loaded.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { build } from "rolldown";

// programs.ts finds the checkout two directories above itself, so the bundle must be at the same depth.
const dir = join(import.meta.dirname, `../../.cache/harness-${process.pid}`);
const names = ["etcd-process", "eventually", "member", "place", "ports", "shortcuts"];
await build({
  input: Object.fromEntries(names.map((name) => [name, join(import.meta.dirname, `${name}.ts`)])),
  platform: "node",
  // Scripts start only processes, so the server that an embedded member would load is left out.
  external: [/^#/, /\/src\/cli\//],
  resolve: { extensionAlias: { ".js": [".ts"] } },
  output: { dir },
});
const [etcdProcess, polling, member, place, ports, shortcuts] = await Promise.all(
  names.map((name) => import(join(dir, `${name}.js`))),
);
rmSync(dir, { recursive: true });

export const { EtcdProcess } = etcdProcess;
export const { eventually } = polling;
export const { newMember } = member;
export const { newPlaces } = place;
export const { freePort } = ports;
export const { countShortcuts, describeShortcuts } = shortcuts;
