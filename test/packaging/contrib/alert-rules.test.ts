// Generates contrib/prometheus/alerts.yml from the table of alerts (`npx vitest run alert-rules -u`). The
// tests in test/e2e/diagnosis evaluate that file with Prometheus.

import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { CAUSES } from "#diagnosis";
import { ALERTS } from "../../../tools/alert-rules.js";

const ROOT = resolve(import.meta.dirname, "../../..");
/** The chart has a copy, because Helm reads nothing outside of its directory. */
const RULES = ["contrib/prometheus/alerts.yml", "contrib/helm/etcd/files/alerts.yml"];
const HEAD = `# Alerts on one etcd cluster, scraped as the job "etcd". This file is generated from tools/alert-rules.ts.
# \`etcdctl doctor\` and the console report the same faults under the same names; "guide" links to the manual.
`;

test.each(RULES)("%s matches the table of alerts", async (file) => {
  const rules = { groups: [{ name: "etcd", rules: ALERTS }] };
  await expect(HEAD + stringify(rules, { lineWidth: 0, singleQuote: true })).toMatchFileSnapshot(
    resolve(ROOT, file),
  );
});

test("only faults that no metric reveals have no alert", () => {
  const alerts = new Set(ALERTS.map(({ alert }) => alert as string));
  expect(Object.keys(CAUSES).filter((name) => !alerts.has(name))).toEqual([
    "EtcdDataDiffers",
    "EtcdOwnClock",
    "EtcdAddress",
  ]);
});

// The chart replaces this text with its own job's name, so YAML must not escape its quotes.
test("every query names the job in a way that the chart can replace", () => {
  expect(readFileSync(resolve(ROOT, RULES[1]), "utf8")).not.toContain('job=\\"');
});

// scripts/check-docs.mjs verifies the links in the rule file.
test("every finding links to a section that exists", () => {
  const linked = ALERTS.map(({ annotations }) => annotations["guide"]).join();
  const others = Object.values(CAUSES).filter(({ section }) => !linked.includes(section));
  expect(others).toEqual([]);
});
