// Prints the CPU time of each module, from the CPU profiles in a directory (`npm run bench -- --cpu-prof
// DIRECTORY`, or node --cpu-prof). Time in V8 and in the kernel is attributed to the calling module, except
// for garbage collection, which has no caller. Each profile covers one thread, and the largest one is the
// member's main thread.
//
//   node tools/profile-modules.mjs DIRECTORY

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const directory = process.argv[2];
if (directory === undefined) {
  console.error("usage: node tools/profile-modules.mjs FOLDER");
  process.exit(2);
}

const profiles = readdirSync(directory)
  .filter((name) => name.endsWith(".cpuprofile"))
  .map((name) => ({ name, profile: JSON.parse(readFileSync(join(directory, name), "utf8")) }));
if (profiles.length === 0) {
  console.error(`no .cpuprofile file in ${directory}`);
  process.exit(1);
}
for (const { name, profile } of profiles) print(name, moduleTimes(profile));

/** Microseconds by module. */
function moduleTimes({ nodes, samples, timeDeltas }) {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const modules = new Map();
  assign(byId, nodes[0], "node");
  for (let i = 0; i < samples.length; i++) {
    const { module } = byId.get(samples[i]);
    modules.set(module, (modules.get(module) ?? 0) + timeDeltas[i]);
  }
  return modules;
}

/** Attributes a profile node to the module of its file, or else to that of its caller. */
function assign(byId, node, callers) {
  const { url, functionName } = node.callFrame;
  if (functionName === "(garbage collector)") node.module = "garbage collection";
  else if (functionName === "(idle)") node.module = "(idle)";
  else node.module = moduleOf(url) ?? callers;
  for (const child of node.children ?? []) assign(byId, byId.get(child), node.module);
}

/** The module of a file of ours. */
function moduleOf(url) {
  return url.includes("/node_modules/") ? undefined : /\/dist\/([a-z]+)\//.exec(url)?.[1];
}

function print(name, modules) {
  modules.delete("(idle)");
  const total = [...modules.values()].reduce((sum, time) => sum + time, 0);
  console.log(`${name}: ${(total / 1e6).toFixed(2)} s busy`);
  for (const [module, time] of [...modules].sort((a, b) => b[1] - a[1]))
    console.log(`  ${module.padEnd(20)} ${((100 * time) / total).toFixed(1).padStart(5)} %`);
}
