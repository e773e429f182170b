#!/usr/bin/env node
// npm run suite helm [-- OPTIONS] [SCENARIO...]
//
// Runs the commands of docs/helm.md against a real control plane, under writes. Needs root on Linux, the Go etcd
// (REFERENCE_ETCD_BIN), scripts/kubernetes and scripts/helm.
// The scenarios are listed below, and the default is all of them. `released` needs a clone with history.
//
//   --short                runs only `rejections`, `rollouts` and `outages`, all at the same time
//   --image FILE           tests this OCI archive instead of the one in release/
//   --bitnami-chart CHART  adopts a release of this copy of Bitnami's chart, instead of previous-chart/

import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { fail, launch, RELEASED_IMAGE, root } from "../kubernetes/launch.mjs";

const SCENARIOS = [
  "rejections",
  "rollouts",
  "outages",
  "repairs",
  "leftovers",
  "lifecycle",
  "retirement",
  "shrinking",
  "recovery",
  "password",
  "adoption",
  "released",
];
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    short: { type: "boolean", default: false },
    image: { type: "string", default: RELEASED_IMAGE },
    "bitnami-chart": { type: "string", default: join(import.meta.dirname, "previous-chart") },
  },
});
for (const name of positionals)
  if (!SCENARIOS.includes(name)) fail(`${name} is not one of ${SCENARIOS.join(", ")}`);

const options = {
  root,
  archive: resolve(values.image),
  previousChart: resolve(values["bitnami-chart"]),
  isShort: values.short,
  scenarios: positionals.length > 0 ? positionals : SCENARIOS,
};
await launch("helm", { main: "./main.ts" }, options);
