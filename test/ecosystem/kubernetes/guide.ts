// Runs the commands of docs/kubernetes.md on the nodes, as a reader would paste them into a shell. A block of the
// kind `sh` is a step; the test runs no block of the kind `shell`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../support/eventually.js";
import type { ClusterNode, Variables } from "./node.js";

/** @param variables those that the guide tells the reader to set */
export type Step = (node: ClusterNode, variables?: Variables) => Promise<string>;

/** How the output of kubectl or kubeadm ends while the API server restarts. kubeadm adds a line of advice. */
const API_IS_DOWN = /:6443\b.*refused.*(?:\nTo see .*)?\s*$/;

export class Guide {
  /** The variables that "Before you start" has left in each node's shell. */
  private readonly shells = new Map<ClusterNode, Variables>();

  constructor(private readonly file: string) {}

  async openShell(node: ClusterNode): Promise<void> {
    const [script] = scriptsOf(this.file, "Before you start", 1);
    const lines = (await node.run(`set -a\n${script}\nenv -0`)).split("\0").filter(Boolean);
    this.shells.set(node, Object.fromEntries(lines.map((line) => line.split(/=(.*)/s, 2))));
  }

  /** @param count how many steps the caller knows, so that a step that is added to the guide fails the test */
  steps(heading: string, count: number): Step[] {
    return scriptsOf(this.file, heading, count).map(
      (script) => (node, variables) => repeatWhileApiIsDown(() => this.run(node, script, variables)),
    );
  }

  run(node: ClusterNode, script: string, variables: Variables = {}): Promise<string> {
    return node.run(script, { ...this.shells.get(node), ...variables });
  }
}

/** Repeats a step as "Before you start" tells the reader to. Any other failure stands. */
async function repeatWhileApiIsDown(step: () => Promise<string>): Promise<string> {
  const outcome = await eventually("the API server", async () => {
    const [result] = await Promise.allSettled([step()]);
    if (result.status === "rejected" && API_IS_DOWN.test(result.reason.message)) throw result.reason;
    return result;
  });
  if (outcome.status === "rejected") throw outcome.reason;
  return outcome.value;
}

/** Returns the steps under a heading of any of the Helm chart's guides in the directory `docs`. */
export function helmScriptsOf(docs: string, heading: string, count: number): string[] {
  const pages = ["helm.md", "helm-recovery.md", "helm-adoption.md"].map((page) => join(docs, page));
  const file = pages.find((page) => readFileSync(page, "utf8").includes(`## ${heading}\n`));
  assert.ok(file, `a guide with the heading "${heading}"`);
  return scriptsOf(file, heading, count);
}

/** Returns the steps under a heading of a guide, of which there must be `count`. */
export function scriptsOf(file: string, heading: string, count: number): string[] {
  const sections = readFileSync(file, "utf8").split(/^#{2,} /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const blocks = [...section.matchAll(/^( *)```sh\n(.*?)^ *```$/gms)];
  assert.equal(blocks.length, count, `the number of steps under "${heading}"`);
  return blocks.map(([, indent, text]) => text.replace(new RegExp(`^${indent}`, "gm"), ""));
}
