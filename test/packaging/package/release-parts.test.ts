// The parts of `npm run release` that need no real executable. release.mjs and takeover.mjs test the rest.

import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { describe, expect, test } from "vitest";
import { ETCD_VERSION } from "#proto";
import { useScratch } from "../../e2e/server/scratch.js";
import { have } from "../../support/index.js";

const ROOT = resolve(import.meta.dirname, "../../..");
const scratch = useScratch();

test.each([
  ["linux-x64", "release: the program patchelf is missing: apt install patchelf\n"],
  ["plan9", "release: plan9 is not one of linux-x64, "],
])("a release for %s names what it lacks", (system, message) => {
  const args = [join(ROOT, "scripts/release.mjs"), system];
  const { status, stderr } = spawnSync(process.execPath, args, {
    env: { PATH: scratch.root },
    encoding: "utf8",
  });
  expect([status, stderr]).toEqual([1, expect.stringContaining(message)]);
  expect(stderr).not.toContain("    at ");
});

test("releases contain the versions of the dependencies that the tests use", () => {
  const packagesOf = (path: string): Record<string, { version: string; dev?: boolean }> =>
    JSON.parse(readFileSync(join(ROOT, path, "package-lock.json"), "utf8")).packages;
  const released = packagesOf("scripts/release");
  const outdated = Object.entries(packagesOf(".")).filter(
    ([path, { version, dev }]) => path !== "" && !dev && released[path]?.version !== version,
  );
  expect(
    outdated.map(([path]) => path),
    "run node scripts/release/install.mjs",
  ).toEqual([]);
});

test.runIf(have("patchelf"))(
  "the image has a tag that kubeadm reads as a version, and its short name in a second archive",
  async () => {
    const { writeImage } = await import(join(ROOT, "scripts/release/image.mjs"));
    const path = join(scratch.root, "image.tar");
    const singlePathOf = (arch: string): string => join(scratch.root, `image-${arch}.tar`);
    const build = { version: "0.1.0+0123456789", arch: process.arch, date: new Date("2027-01-02T03:04:05Z") };
    const programs = { executable: "/usr/bin/env", addons: [], writePrograms: (): void => {} };
    writeImage({ root: ROOT, work: scratch.root, ...programs, ...build }, path, singlePathOf);
    const json = (name: string, archive = path) =>
      JSON.parse(execFileSync("tar", ["-xOf", archive, name], { encoding: "utf8" }));
    const name = `localhost/etcd-ts/etcd:${ETCD_VERSION}-ts.20270102030405.g0123456789`;
    expect(json("index.json").manifests).toMatchObject([
      { annotations: { "io.containerd.image.name": name } },
    ]);
    expect(json("manifest.json")).toMatchObject([{ RepoTags: [name] }]);

    const [single, short] = [singlePathOf(process.arch), "etcd-ts:0.1.0-0123456789"];
    expect(json("manifest.json", single)).toEqual([{ ...json("manifest.json")[0], RepoTags: [short] }]);
    expect(json("index.json", single).manifests).toMatchObject([
      {
        mediaType: "application/vnd.oci.image.manifest.v1+json",
        annotations: { "org.opencontainers.image.ref.name": short },
      },
    ]);
  },
);

describe.runIf(process.platform === "linux")("the Debian scripts find the data directory", () => {
  const DEFAULTS = "etc/default/etcd";
  const DROP_IN = "etc/systemd/system/etcd.service.d/override.conf";

  test.each([
    ["no settings", {}, "/var/lib/etcd/default"],
    ["a comment", { [DEFAULTS]: '# ETCD_DATA_DIR="/old"\n' }, "/var/lib/etcd/default"],
    ["CRLF and quotes", { [DEFAULTS]: 'ETCD_DATA_DIR=/old\r\nETCD_DATA_DIR="/my data"\r\n' }, "/my data"],
    ["a flag", { [DEFAULTS]: 'DAEMON_ARGS="--name a --data-dir /data"' }, "/data"],
    ["a drop-in", { [DROP_IN]: '[Service]\nEnvironment="ETCD_DATA_DIR=/data"' }, "/data"],
    ["a command line", { [DROP_IN]: "ExecStart=/usr/bin/etcd \\\n  --data-dir=/data \\\n" }, "/data"],
    [
      "a configuration file",
      { [DEFAULTS]: "ETCD_CONFIG_FILE=e.yml", "e.yml": "data-dir: '/data' # c\r\n" },
      "/data",
    ],
  ])("with %s", (_, files, expected) => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(scratch.root, path)), { recursive: true });
      writeFileSync(join(scratch.root, path), text);
    }
    const functions = readFileSync(join(ROOT, "contrib/debian/settings.sh"), "utf8").replaceAll(
      "/etc/",
      "etc/",
    );
    const options = { cwd: scratch.root, encoding: "utf8" } as const;
    expect(execFileSync("sh", ["-ec", `${functions}\ndata_dir`], options)).toBe(`${expected}\n`);
  });
});
