// What `npm install` brings needs no compiler, no install script and no glibc.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

interface LockedPackage {
  readonly dev?: boolean;
  readonly devOptional?: boolean;
  readonly libc?: readonly string[];
  readonly hasInstallScript?: boolean;
}

const lock = JSON.parse(readFileSync(join(import.meta.dirname, "../../../package-lock.json"), "utf8")) as {
  packages: Readonly<Record<string, LockedPackage>>;
};
const installed = Object.entries(lock.packages).filter(
  ([name, { dev, devOptional }]) => name !== "" && dev !== true && devOptional !== true,
);

test("no package runs a script when it is installed", () => {
  expect(installed.length).toBeGreaterThan(10);
  expect(installed.filter(([, { hasInstallScript }]) => hasInstallScript === true)).toEqual([]);
});

test("every glibc binary has a musl counterpart", () => {
  const glibc = installed.filter(([, { libc }]) => libc?.includes("glibc")).map(([name]) => name);
  expect(glibc).not.toEqual([]);
  const names = new Set(installed.map(([name]) => name));
  expect(glibc.filter((name) => !names.has(name.replace(/-gnu$/, "-musl")))).toEqual([]);
});

test("a server without its native binaries supports everything but passwords", async () => {
  const root = join(import.meta.dirname, "../../..");
  const program = `
    import Module from "node:module";
    const load = Module._load;
    Module._load = (id, ...rest) => {
      if (/^@node-rs\\/\\w+-/.test(id)) throw new Error("it is not installed");
      return load(id, ...rest);
    };
    const { Etcd } = await import(${JSON.stringify(join(root, "dist/embed/index.js"))});
    const etcd = await Etcd.start({ listenClientUrls: [], listenPeerUrls: [] }, { memory: true });
    const client = etcd.client();
    await client.auth.addUser("root", "secret").catch((error) => console.log(error.message));
    await client.kv.put("a", "b".repeat(100_000));
    console.log((await client.kv.get("a")).count);
    await etcd.stop();`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program]);
  expect(stdout).toMatch(/npm install --include=optional.*\n1\n$/);
});
