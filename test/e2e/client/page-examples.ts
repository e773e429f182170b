// Checks the examples of README, docs/client.md and docs/embedding.md with today's package: a strict compiler
// accepts them, and they run on a member of their own.

import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";
import { newMember } from "../../support/index.js";
import { Authority } from "./certificates.js";
import { UserProject } from "./programs.js";

const PAGES = ["README.md", "docs/client.md", "docs/embedding.md"];
const RUNNER = join(import.meta.dirname, "run-examples.mjs");

/** @param checkout the directory that has the pages */
export async function expectExamplesToRun(checkout: string): Promise<void> {
  const member = newMember("process");
  await member.start();
  const text = PAGES.map((page) => readFileSync(join(checkout, page), "utf8")).join("\n");
  const examples = [...text.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, example]) =>
    example.replaceAll("127.0.0.1:2379", member.endpoint),
  );
  expect(examples.length).toBeGreaterThan(14);
  const names = examples.map((_, i) => `example-${i + 1}.ts`);
  await using project = await UserProject.compile(new Map(names.map((name, i) => [name, examples[i]])));
  const { folder } = project;
  const authority = await Authority.create();
  const own = await authority.issue({ commonName: "app" });
  const files = {
    "ca.pem": authority.cert,
    "client.pem": own.cert,
    "client-key.pem": own.key,
    password: "secret",
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  const programs = names.map((name) => `./${name.replace(".ts", ".js")}`);
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [RUNNER, ...programs], {
    cwd: folder,
  });
  await member.destroy();
  expect(stderr).toBe("");
  for (const program of programs) expect(stdout).toContain(program);
  expect(stdout).toContain("[ '10.0.0.9', '5432', undefined ]");
}
