// Tests the code cache and the V8 flags of bin/launch.js, using a bundle of one small program.

import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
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
    copyFileSync(resolve(import.meta.dirname, "../../../bin/launch.js"), join(root, "bin/launch.js"));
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

  /** Replaces the program by one named etcd. */
  const becomeMember = (code: string): void => {
    writeFileSync(join(root, "dist/bundle/etcd.js"), `// ${NAME}\n(function (_, require) { ${code} })`);
    writeFileSync(join(root, "bin/greet"), 'require("./launch.js")("etcd");');
  };

  test.each(["a tool", "a member"])(
    "as %s, accepts the build's cache, which every build writes alike",
    (kind) => {
      if (kind === "a member") {
        becomeMember('console.log("hello");');
        rmSync(join(root, "dist/bundle/greet.js"));
      }
      const other = join(root, "elsewhere");
      cpSync(
        resolve(import.meta.dirname, "../../../scripts/precompile.mjs"),
        join(root, "scripts/precompile.mjs"),
      );
      for (const name of ["bin", "dist", "scripts"])
        cpSync(join(root, name), join(other, name), { recursive: true });
      for (const copy of [root, other])
        execFileSync(process.execPath, [join(copy, "scripts/precompile.mjs")]);
      const cacheOf = (copy: string): [string, Buffer][] => {
        const folder = join(copy, "dist/bundle/compiled");
        return kept(folder)
          .sort()
          .map((file) => [file, readFileSync(join(folder, file))]);
      };
      // A program replaces a cache that V8 has rejected.
      expect(run()).toBe("hello\n");
      expect(cacheOf(root)).toHaveLength(2);
      expect(cacheOf(root)).toEqual(cacheOf(other));
    },
  );

  test("as a member, sets only the V8 flags that the operator has not given", () => {
    becomeMember("");
    const spy = join(root, "spy.js");
    writeFileSync(spy, 'require("node:v8").setFlagsFromString = console.log;');
    const flagsSet = (flags: string[], NODE_OPTIONS = ""): string =>
      execFileSync(process.execPath, ["-r", spy, ...flags, join(root, "bin/greet")], {
        encoding: "utf8",
        env: { XDG_CACHE_HOME: cache, NODE_OPTIONS, NODE_NO_WARNINGS: "1" },
      }).replaceAll(/=\d+/g, "");
    expect(flagsSet([])).toBe("--expose-gc\n--heap-growing-percent\n");
    expect(flagsSet(["--heap_growing_percent=20", "--no-expose-gc"])).toBe("");
    expect(flagsSet([], "--expose-gc")).toBe("--heap-growing-percent\n");
  });

  test.each([
    { args: [], env: {}, hasTls: false },
    { args: ["--listen-client-urls=http://a:1"], env: { HTTPS_PROXY: "https://b" }, hasTls: false },
    { args: ["--listen-client-urls=http://a:1,https://a:2"], env: {}, hasTls: true },
    { args: [], env: { ETCD_LISTEN_PEER_URLS: "unixs://a:1" }, hasTls: true },
  ])(
    "as a member with $args and $env, has loaded TLS before its V8 flags: $hasTls",
    ({ args, env, hasTls }) => {
      becomeMember("");
      const spy = join(root, "spy.js");
      writeFileSync(
        spy,
        'require("node:v8").setFlagsFromString = () => console.log(process.moduleLoadList.join("\\n"));',
      );
      const loaded = execFileSync(process.execPath, ["-r", spy, join(root, "bin/greet"), ...args], {
        encoding: "utf8",
        env: { ...env, XDG_CACHE_HOME: cache, NODE_NO_WARNINGS: "1" },
      }).split("\n");
      const has = (name: string): boolean => loaded.includes(`NativeModule ${name}`);
      expect({ zlib: has("zlib"), tls: has("tls") }).toEqual({ zlib: true, tls: hasTls });
    },
  );

  test("as a member, warns of each V8 flag that has no effect, and runs without it", () => {
    becomeMember('console.log("running");');
    const outputOf = (...flags: string[]): string[] => {
      const options = { encoding: "utf8", env: { XDG_CACHE_HOME: cache } } as const;
      const { stdout, stderr } = spawnSync(process.execPath, [...flags, join(root, "bin/greet")], options);
      return [stdout, ...(stderr.match(/ignores the V8 flag [\w-]+/g) ?? [])];
    };
    expect(outputOf()).toEqual(["running\n"]);
    const renamer = join(root, "renamer.js");
    writeFileSync(
      renamer,
      `const v8 = require("node:v8"), set = v8.setFlagsFromString;
      v8.setFlagsFromString = (flag) => set(flag.replace("growing", "unknown"));`,
    );
    expect(outputOf("-r", renamer)).toEqual(["running\n", "ignores the V8 flag --heap-growing-percent"]);
  });

  test("as a member, keeps its V8 flags when it starts a thread, and both reuse their code cache", () => {
    copyFileSync(resolve(import.meta.dirname, "../../../bin/worker.js"), join(root, "bin/worker.js"));
    // The timer outlasts the one after which a thread writes its cache.
    const thread = `// ${NAME.replace("0", "2")}\n(function () { setTimeout(() => {}, 2001); })`;
    writeFileSync(join(root, "dist/bundle/thread.js"), thread);
    // The tag is a hash of V8's version and flags.
    becomeMember(`const { cachedDataVersionTag } = require("node:v8");
      const first = cachedDataVersionTag();
      const options = { argv: ["thread"] };
      new (require("node:worker_threads").Worker)(${JSON.stringify(join(root, "bin/worker.js"))}, options)
        .once("exit", () => console.log(first === cachedDataVersionTag()));`);
    expect(run()).toBe("true\n");
    const folder = join(root, "dist/bundle/compiled");
    const [directory] = readdirSync(folder).map((name) => join(folder, name));
    const inodes = (): number[] => readdirSync(directory).map((file) => statSync(join(directory, file)).ino);
    expect(readdirSync(directory).sort()).toEqual([NAME, `${NAME.replace("0", "2")}-member`]);
    const before = inodes();
    run();
    expect(inodes()).toEqual(before);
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

  test("neither reads nor writes a cache in a directory that another user can change", () => {
    writeFileSync(join(root, "dist/bundle/compiled"), "in the way");
    mkdirSync(cache);
    chmodSync(cache, 0o777);
    run();
    expect(readdirSync(cache)).toEqual([]);

    chmodSync(cache, 0o755);
    run();
    // V8 takes the code of another source of the same length, which shows whose code runs.
    const word = join(root, "dist/bundle/word.js");
    writeFileSync(word, readFileSync(word, "utf8").replace("hello", "fresh"));
    expect(run()).toBe("hello\n");
    chmodSync(cache, 0o777);
    expect(run()).toBe("fresh\n");
  });

  test("replaces compiled code that V8 rejects", () => {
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
  const source = resolve(import.meta.dirname, "../../..");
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
  const root = resolve(import.meta.dirname, "../../..");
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
  // If a file with "later" in its name is loaded, the top level of a module uses something in it. Use that in
  // a function.
  expect(loadedBy("etcd", ["--version"], 0)).toEqual(["etcd.js", expect.stringMatching(/^etcd-member-/)]);
});

test.each(["get k", "put k v", "del k"])("etcdctl %s is one file", (command) => {
  const flags = ["--endpoints=unix://absent", "--dial-timeout=10ms", "--command-timeout=10ms"];
  expect(loadedBy("etcdctl", [...flags, ...command.split(" ")], 1)).toEqual(["etcdctl.js"]);
});
