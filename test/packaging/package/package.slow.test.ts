// Tests the package that npm would publish. It is packed from a copy of this checkout, installed into an
// empty directory, and used from there.

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";

const ROOT = resolve(import.meta.dirname, "../../..");
/** Other suites write into `.cache` while this one copies the checkout. */
const LEFT_OUT = new Set(["node_modules", ".git", ".cache", "release"]);
const TIMEOUT_MS = 300_000;

const PROGRAM = `
  import { Client } from "etcd-ts";
  import { defaultConfig, Etcd } from "etcd-ts/embed";
  const config = defaultConfig();
  config.dataDir = "data";
  config.listenClientUrls = ["http://127.0.0.1:0"];
  config.listenPeerUrls = [];
  config.logLevel = "error";
  const etcd = await Etcd.start(config);
  const client = new Client({ endpoints: ["127.0.0.1:" + etcd.clientPort()] });
  await client.kv.put("greeting", "hello");
  const { kvs } = await client.kv.get("greeting");
  console.log(Buffer.from(kvs[0].value).toString());
  await client.close();
  await etcd.stop();`;

let folder: string;
let user: string;

/** Packs what is built. `npm run suite package` also has npm build it. */
function pack(): string {
  const copy = join(folder, "copy");
  cpSync(ROOT, copy, {
    recursive: true,
    preserveTimestamps: true,
    filter: (path) => !LEFT_OUT.has(basename(path)),
  });
  execFileSync("npm", ["pack", "--ignore-scripts", "--pack-destination", folder], {
    cwd: copy,
    stdio: "pipe",
  });
  return join(folder, readdirSync(folder).find((name) => name.endsWith(".tgz"))!);
}

function run(program: string, ...args: string[]): string {
  return execFileSync(program, args, { cwd: user, encoding: "utf8" });
}

/** Returns the relative links of the README and the manual in `root` that lead to no file. */
function deadLinksIn(root: string): string[] {
  const manual = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" });
  const pages = manual.filter((name) => name.endsWith(".md")).map((name) => join("docs", name));
  return ["README.md", "CHANGELOG.md", ...pages].flatMap((page) =>
    [...readFileSync(join(root, page), "utf8").matchAll(/\]\((?!https?:)([^)#\s]+)/g)]
      .filter(([, target]) => !existsSync(join(root, dirname(page), target)))
      .map(([, target]) => `${page}: ${target}`),
  );
}

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "etcd-test-package-"));
  user = join(folder, "user");
  mkdirSync(user);
  const tarball = pack();
  run("npm", "init", "--yes");
  run("npm", "install", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund", tarball);
}, TIMEOUT_MS);

afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe("the published package", () => {
  test("has the code that runs, and nothing else", () => {
    const files = readdirSync(join(user, "node_modules/etcd-ts"), { recursive: true, encoding: "utf8" });
    expect(files).toEqual(
      expect.arrayContaining(["README.md", "LICENSE", "docs/README.md", "bin/etcd", "dist/embed/index.js"]),
    );
    expect(
      files.filter((name) =>
        /\.map$|\.built$|\.precompiled$|bundle\/compiled|^dist\/sim|^dist\/.*\.test\.|^src\/.*\.ts$|testkit|^dist\/(.*\/)?testing\//.test(
          name,
        ),
      ),
    ).toEqual([]);
  });

  test("has every file that its manual links to, and so have the release packages", async () => {
    expect(deadLinksIn(join(user, "node_modules/etcd-ts"))).toEqual([]);
    const { copyGuide } = await import(join(ROOT, "scripts/release/guide.mjs"));
    copyGuide(ROOT, join(folder, "guide"));
    expect(deadLinksIn(join(folder, "guide"))).toEqual([]);
  });

  test("the commands start", () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
    expect(run(join(user, "node_modules/.bin/etcd"), "--version")).toContain(`etcd-ts Version: ${version}`);
    expect(run(join(user, "node_modules/.bin/etcdctl"), "version")).toContain("API version: 3.7");
  });

  test("a program starts a member and writes to it", () => {
    expect(run(process.execPath, "--input-type=module", "--eval", PROGRAM)).toBe("hello\n");
  });

  test("a program starts a member even if Error is another class than that of node:fs, as under jest", () => {
    const otherRealm = `import { runInNewContext } from "node:vm"; globalThis.Error = runInNewContext("Error");`;
    const before = `data:text/javascript,${encodeURIComponent(otherRealm)}`;
    rmSync(join(user, "data"), { recursive: true });
    expect(run(process.execPath, "--import", before, "--input-type=module", "--eval", PROGRAM)).toBe(
      "hello\n",
    );
  });
});
