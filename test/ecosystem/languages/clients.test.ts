// Runs official and well-known clients in other languages against etcd-ts and the Go etcd (`npm run
// suite languages`): put, get, transaction, watch, lease, and a lock if the client has one. Each client is
// installed from its package registry, and build caches stay in the languages' usual directories.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { have, type NeedName, newMember, selectedTargets, type Target } from "../../support/index.js";

const BUILD_MS = 1_800_000;
const CACHE = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "etcd-ts-clients");

const STEPS = `
get: smoke/a=1
txn: true
watch: PUT smoke/a=2
keepalive: 60
after revoke: 0
`.trimStart();

interface Language {
  readonly need: NeedName;
  /** Builds the program in its directory below this one, and returns the command that runs it. */
  readonly build: (folder: string) => readonly string[];
  readonly expected: string;
}

const LANGUAGES: Readonly<Record<string, Language>> = {
  go: {
    need: "go",
    build(folder) {
      const program = join(CACHE, "go");
      run(folder, "go", ["build", "-trimpath", "-buildvcs=false", "-o", program, "."]);
      return [program];
    },
    expected: `${STEPS}second lock: mutex: Locked by another session\nafter unlock: <nil>\n`,
  },
  rust: {
    need: "rust",
    build(folder) {
      run(folder, "cargo", ["build", "--quiet", "--locked", "--target-dir", join(CACHE, "rust")]);
      return [join(CACHE, "rust/debug/smoke")];
    },
    expected: STEPS,
  },
  java: {
    need: "java",
    build(folder) {
      const classPath = join(CACHE, "java.txt");
      run(folder, "mvn", ["-q", "-B", "dependency:build-classpath", `-Dmdep.outputFile=${classPath}`]);
      return ["java", "-cp", readFileSync(classPath, "utf8"), join(folder, "Smoke.java")];
    },
    expected: STEPS,
  },
};

function run(folder: string, program: string, args: readonly string[]): string {
  return execFileSync(program, args, { cwd: folder, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
}

for (const [name, language] of Object.entries(LANGUAGES)) {
  describe.runIf(have(language.need))(name, () => {
    const folder = join(import.meta.dirname, name);
    let command: readonly string[];
    beforeAll(() => {
      command = language.build(folder);
    }, BUILD_MS);

    describe.each(selectedTargets())("against %s", (target) => {
      let member: Target;
      beforeAll(async () => {
        member = newMember(target);
        await member.start();
      });
      afterAll(() => member?.destroy());

      test("every step gives the expected result", () => {
        expect(run(folder, command[0], [...command.slice(1), member.endpoint])).toBe(language.expected);
      });
    });
  });
}
