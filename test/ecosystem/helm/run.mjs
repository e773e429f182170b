#!/usr/bin/env node
// npm run suite helm [-- OPTIONS] [SCENARIO...]
//
// Runs the commands of docs/helm.md on three real nodes, under writes. Needs what ../kubernetes/needs.mjs checks,
// the Go etcd (REFERENCE_ETCD_BIN), scripts/kubernetes and scripts/helm.
// The scenarios are listed below, and the default is all of them. `rejections`, `firstChart` and those that begin
// with the last release need a clone with history.
//
//   --jobs N               runs N scenarios at the same time (default 1)
//   --dns-seconds N        lets CoreDNS cache its responses for N seconds (default 5)
//   --image FILE           tests this OCI archive instead of the one in release/
//   --bitnami-chart CHART  adopts a release of this copy of Bitnami's chart, instead of previous-chart/

import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { fail, launch, RELEASED_IMAGE, root } from "../kubernetes/launch.mjs";
import { requireNodes } from "../kubernetes/needs.mjs";
import { buildLastRelease } from "./last-release.mjs";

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
  "disasters",
  "survivors",
  "restores",
  "reinstalls",
  "firstSeconds",
  "password",
  "adoption",
  "firstChart",
  "lastRelease",
  "limits",
  "maintenance",
];
const FROM_LAST_RELEASE = ["lastRelease", "disasters", "survivors", "restores", "reinstalls"];
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    jobs: { type: "string", default: "1" },
    "dns-seconds": { type: "string", default: "5" },
    image: { type: "string", default: RELEASED_IMAGE },
    "bitnami-chart": { type: "string", default: join(import.meta.dirname, "previous-chart") },
  },
});
for (const name of positionals)
  if (!SCENARIOS.includes(name)) fail(`${name} is not one of ${SCENARIOS.join(", ")}`);
for (const name of ["jobs", "dns-seconds"])
  if (!/^[1-9]\d*$/.test(values[name])) fail(`--${name} must be a positive integer`);
requireNodes("helm");

const scenarios = positionals.length > 0 ? positionals : SCENARIOS;
const options = {
  root,
  archive: resolve(values.image),
  previousChart: resolve(values["bitnami-chart"]),
  dnsSeconds: Number(values["dns-seconds"]),
  jobCount: Number(values.jobs),
  lastRelease: scenarios.some((name) => FROM_LAST_RELEASE.includes(name)) ? buildLastRelease() : undefined,
  scenarios,
};
await launch("helm", options);
