// How bin/launch.js keeps the code that V8 has compiled, shown with a bundle of one small program.

import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";

const NAME = "0123456789abcdef";

describe("a launched program", () => {
  let root: string;
  let cache: string;

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "etcd-launch-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    cache = join(root, "cache");
    for (const folder of ["bin", "dist/bundle"]) mkdirSync(join(root, folder), { recursive: true });
    copyFileSync(resolve(import.meta.dirname, "../../bin/launch.js"), join(root, "bin/launch.js"));
    writeFileSync(join(root, "bin/greet"), 'require("./launch.js")("greet");');
    const bundled = (name: string, code: string): void => {
      writeFileSync(join(root, "dist/bundle", name), code);
    };
    bundled("greet.js", `// ${NAME}\n(function (_, require) { console.log(require("./word.js").word); })`);
    bundled("word.js", `// ${NAME.replace("0", "1")}\n(function (exports) { exports.word = "hello"; })`);
  });

  const run = (...args: string[]): string =>
    execFileSync(process.execPath, [join(root, "bin/greet"), ...args], {
      encoding: "utf8",
      env: { XDG_CACHE_HOME: cache },
    });
  const kept = (folder: string): string[] =>
    readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((path) => /\/\w{16}$/.test(path));

  test("leaves its compiled code in the package, once", () => {
    expect(run()).toBe("hello\n");
    const folder = join(root, "dist/bundle/compiled");
    const [file, ...others] = kept(folder);
    expect(others).toHaveLength(1);
    const { ino } = statSync(join(folder, file));
    expect(run()).toBe("hello\n");
    expect(statSync(join(folder, file)).ino).toBe(ino);
  });

  test("leaves code that the next start can use although the member has changed flags of V8", () => {
    renameSync(join(root, "dist/bundle/greet.js"), join(root, "dist/bundle/etcd.js"));
    writeFileSync(join(root, "bin/greet"), 'require("./launch.js")("etcd");');
    const path = join(root, "dist/bundle/word.js");
    const flag =
      'require("node:v8").setFlagsFromString("--heap-growing-percent=50 --retain-maps-for-n-gc=9");';
    writeFileSync(
      path,
      `// ${NAME.replace("0", "1")}\n(function (exports, require) { ${flag} exports.word = "hello"; })`,
    );
    run();
    const folder = join(root, "dist/bundle/compiled");
    const inodes = (): number[] => kept(folder).map((file) => statSync(join(folder, file)).ino);
    const before = inodes();
    expect(before).toHaveLength(2);
    run();
    expect(inodes()).toEqual(before);
  });

  test("keeps the member's flags of V8 when a thread that has begun needs one of Node's modules", () => {
    copyFileSync(resolve(import.meta.dirname, "../../bin/worker.js"), join(root, "bin/worker.js"));
    const thread = `const { parentPort } = require("node:worker_threads");
      parentPort.once("message", () => parentPort.postMessage(typeof require("node:zlib").gzip));
      parentPort.postMessage("begun");`;
    writeFileSync(join(root, "dist/bundle/thread.js"), `// ${NAME}\n(function (_, require) { ${thread} })`);
    // The tag is made of the version of V8 and its flags.
    const member = `const { cachedDataVersionTag, setFlagsFromString } = require("node:v8");
      const worker = new (require("node:worker_threads").Worker)(__dirname + "/worker.js", { argv: ["thread"] });
      worker.once("message", () => {
        const first = cachedDataVersionTag();
        setFlagsFromString("--heap-growing-percent=50");
        const own = cachedDataVersionTag();
        worker.once("message", (type) => console.log(type, own !== first, own === cachedDataVersionTag()));
        worker.postMessage("go on");
      });`;
    writeFileSync(join(root, "bin/greet"), member);
    expect(run()).toBe("function true true\n");
  });

  test("leaves it in the user's cache when the package cannot be written to", () => {
    writeFileSync(join(root, "dist/bundle/compiled"), "in the way");
    expect(run()).toBe("hello\n");
    expect(kept(cache)).toHaveLength(2);
    expect(run()).toBe("hello\n");
  });

  test("runs no compiled code that another user may have written", () => {
    writeFileSync(join(root, "dist/bundle/compiled"), "in the way");
    run();
    const [file] = kept(cache);
    chmodSync(join(cache, file), 0o666);
    const { ino } = statSync(join(cache, file));
    expect(run()).toBe("hello\n");
    const after = statSync(join(cache, file));
    expect([after.ino === ino, after.mode & 0o777]).toEqual([false, 0o644]);
  });

  test("replaces compiled code that V8 refuses", () => {
    run();
    const folder = join(root, "dist/bundle/compiled");
    for (const file of kept(folder)) writeFileSync(join(folder, file), "");
    expect(run()).toBe("hello\n");
    for (const file of kept(folder)) expect(statSync(join(folder, file)).size).toBeGreaterThan(0);
  });

  test("keeps nothing of a run that only prints its version", () => {
    expect(run("--version")).toBe("hello\n");
    expect(readdirSync(join(root, "dist/bundle"))).toEqual(["greet.js", "word.js"]);
  });
});

test("a package that was moved after its code was compiled logs as before", () => {
  const source = resolve(import.meta.dirname, "../..");
  const folder = mkdtempSync(join(tmpdir(), "etcd-moved-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [before, after] = ["before", "after"].map((name) => join(folder, name));
  for (const name of ["bin", "dist/bundle", "package.json"])
    cpSync(join(source, name), join(before, name), { recursive: true });
  rmSync(join(before, "dist/bundle/compiled"), { recursive: true, force: true });
  symlinkSync(join(source, "node_modules"), join(before, "node_modules"));
  // It ends after its first log lines: the data directory is a file.
  const linesOf = (root: string): string[] => {
    const args = [join(root, "bin/etcd"), "--data-dir", join(root, "package.json")];
    const { stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
    return stderr.trim().split("\n");
  };
  const callers = (lines: readonly string[]): string[] => lines.map((line) => JSON.parse(line).caller);
  const expected = callers(linesOf(before));
  expect(expected[0]).toMatch(/^\w+\/[\w-]+\.js$/);
  renameSync(before, after);
  expect(callers(linesOf(after))).toEqual(expected);
});

/** The files of the bundle that a program loads, apart from the bundler's helpers. */
function loadedBy(program: string, args: string[], exitCode: number): string[] {
  const root = resolve(import.meta.dirname, "../..");
  const folder = mkdtempSync(join(tmpdir(), "etcd-loads-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const recorder = join(folder, "recorder.cjs");
  writeFileSync(
    recorder,
    `const fs = require("node:fs"), read = fs.readFileSync;
    fs.readFileSync = (path, ...more) => (console.log(String(path)), read(path, ...more));`,
  );
  const all = ["--require", recorder, join(root, "bin", program), ...args];
  const { status, stdout, stderr } = spawnSync(process.execPath, all, { encoding: "utf8", cwd: folder });
  expect(status, stderr).toBe(exitCode);
  return stdout.match(/(?<=bundle.)(?!.*-runtime-)[\w-]+\.js$/gm) ?? [];
}

test("a start loads the member as one file, and no schema, client or gateway before it needs one", () => {
  // If a file with "later" in its name is loaded, the top level of a module uses something in it. Use that in a function.
  expect(loadedBy("etcd", ["--version"], 0)).toEqual(["etcd.js", expect.stringMatching(/^etcd-member-/)]);
});

test.each(["get k", "put k v", "del k"])("etcdctl %s is one file", (command) => {
  const flags = ["--endpoints=unix://absent", "--dial-timeout=10ms", "--command-timeout=10ms"];
  expect(loadedBy("etcdctl", [...flags, ...command.split(" ")], 1)).toEqual(["etcdctl.js"]);
});
