// Runs bin/etcd with a probe on the port SOAK_PROBE_PORT, which collects garbage and reports the memory use.
// With SOAK_PLANT_LEAK=true, it also changes the member's code while that is loaded, so that watches leak.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { getHeapSpaceStatistics, writeHeapSnapshot } from "node:v8";
import vm from "node:vm";

const NEW_WATCHER = "const watcher = new Watcher(this, ";
/** V8 keeps machine code in the code spaces, and bytecode and deoptimization data in the trusted ones. */
const CODE_SPACE = /code|trusted/;

let isPlanted = false;

function plantLeak() {
  let last = [];
  globalThis.leak = () => {
    // These arrays take 96 and 104 bytes.
    last = new Array(last.length === 6 ? 7 : 6).fill(last);
  };
  vm.Script = class extends vm.Script {
    /** @param {string} source @param {vm.ScriptOptions} options */
    constructor(source, options) {
      const changed = source.replace(NEW_WATCHER, "leak(); $&");
      super(changed, changed === source ? options : { ...options, cachedData: undefined });
      isPlanted ||= changed !== source;
    }
  };
}

/** @returns {Record<string, number>} bytes */
function measure() {
  // The second collection frees what the weak callbacks of the first have released.
  collect();
  collect();
  const used = { heap: 0, code: 0, external: process.memoryUsage().external };
  for (const space of getHeapSpaceStatistics())
    used[CODE_SPACE.test(space.space_name) ? "code" : "heap"] += space.space_used_size;
  return used;
}

const mustLeak = process.env.SOAK_PLANT_LEAK === "true";
if (mustLeak) plantLeak();
createRequire(import.meta.url)("../../../bin/launch.js")("etcd");
/** @type {() => void} The launcher has exposed it to new contexts. */
const collect = vm.runInNewContext("gc");

createServer((request, response) => {
  assert.equal(isPlanted, mustLeak, `the member's code no longer contains "${NEW_WATCHER}"`);
  const [, moment] = /^\/snapshot\/(\w+)$/.exec(request.url) ?? [];
  if (moment !== undefined) writeHeapSnapshot(`${process.env.ETCD_DATA_DIR}-${moment}.heapsnapshot`);
  response.setHeader("connection", "close").end(JSON.stringify(measure()));
})
  .listen(Number(process.env.SOAK_PROBE_PORT), "127.0.0.1")
  .unref();
