// Programs that were written for a release keep working. `released/RELEASE` or `released/RELEASE.tar.gz` has
// its exports with their types: the built package must fit them. `released/program.mjs` uses every exported
// function and class as that release had them, and `results.json` is what it printed there. A result that was
// wrong is corrected there; a removed API is restored in the module's `legacy` directory.

import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ETCD_VERSION } from "#proto";
import { copyDeclarations, exportsOf } from "./declarations.js";

const ROOT = resolve(import.meta.dirname, "../../..");
const FOLDER = join(import.meta.dirname, "released");
const RELEASES = ["4bf73d9", "9cc1c08", "fafbd25b"];

/** What means something else in a later release, which counts. */
const REPLACED: Readonly<Record<string, readonly string[]>> = {
  // The checks of the members' data are on since 9cc1c08.
  "4bf73d9": ["embed gates"],
  "9cc1c08": [],
  fafbd25b: [],
};

const recorded = JSON.parse(readFileSync(join(FOLDER, "results.json"), "utf8"));

async function run(program: string, ...args: string[]): Promise<string> {
  const options = { cwd: ROOT, maxBuffer: 2 ** 26 };
  const done = await promisify(execFile)(process.execPath, [program, ...args], options).catch(
    (error: Error & { stdout: string }) => Promise.reject(new Error(`${error.message}\n${error.stdout}`)),
  );
  return done.stdout;
}

test("the built package fits the types of every export of the releases", async () => {
  expect(await run("node_modules/typescript/bin/tsc", "-p", FOLDER)).toBe("");
});

test.each(["fafbd25b", "97b6ed83", "12d1ac42", "07d5101a", "091711aa", "4c2e4226"])(
  "the built package fits the declarations of release %s",
  async (release) => {
    const folder = mkdtempSync(join(tmpdir(), "declarations-"));
    try {
      execFileSync("tar", ["-xzf", join(FOLDER, `${release}.tar.gz`), "-C", folder]);
      // The value follows etcd's patch releases, so its literal type is no part of the promise.
      const versions = join(folder, "then/proto/version.d.ts");
      writeFileSync(versions, readFileSync(versions, "utf8").replace(/(?<=ETCD_VERSION) = ".*"/, ": string"));
      copyDeclarations(join(ROOT, "dist"), join(folder, "today"));
      symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
      // Parameters are compared in both directions: the type of a class grows, and it is a parameter of others.
      const compilerOptions = { strictFunctionTypes: false, types: ["node"] };
      const config = { extends: join(FOLDER, "tsconfig.json"), compilerOptions, include: ["check.ts"] };
      writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
      expect(await run("node_modules/typescript/bin/tsc", "-p", folder)).toBe("");
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
);

test("etcd-ts/compat/etcd3 has every name that the package etcd3 exports", () => {
  const namesIn = (folder: string): string[] => [...exportsOf(folder, join(folder, "index.d.ts")).keys()];
  const ours = new Set(namesIn(join(ROOT, "dist/compat/etcd3")));
  const theirs = namesIn(join(ROOT, "node_modules/etcd3/lib"));
  expect(theirs.length).toBeGreaterThan(190);
  expect(theirs.filter((name) => !ours.has(name))).toEqual([]);
});

test.each(RELEASES)("a program for release %s has the results that it had there", async (release) => {
  const { results } = JSON.parse(await run(join(FOLDER, "program.mjs"), release, ROOT));
  const expected = { ...recorded.both, ...recorded[release] };
  for (const name of REPLACED[release]) delete expected[name];
  if ("proto ETCD_VERSION" in expected) expected["proto ETCD_VERSION"] = ETCD_VERSION;
  expect(results).toMatchObject(expected);
});
