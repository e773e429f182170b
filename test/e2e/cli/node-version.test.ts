// Tests which versions of Node the commands and the embedded server accept.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { nodeVersionProblem } from "#base";
import { Etcd } from "#embed";
import { testDirectory } from "#testing";
import { ownBin } from "../../support/programs.js";

const { engines } = JSON.parse(readFileSync(new URL("../../../package.json", import.meta.url), "utf8"));
const [major, minor] = engines.node.slice(">=".length).split(".").map(Number);
const OLD = `${major}.${minor - 1}.9`;
const refusalOf = (node: string) =>
  `needs Node ${major}.${minor} or later, but this is Node ${node}; upgrade Node`;

function pretend(versions: Record<string, string>): void {
  const spy = vi.spyOn(process, "versions", "get").mockReturnValue({ ...process.versions, ...versions });
  onTestFinished(() => spy.mockRestore());
}

test.each<Record<string, string>>([
  { node: `${major}.${minor}.0` },
  { node: `${major}.100.1` },
  { node: `${major + 1}.0.0-nightly` },
  { node: OLD, bun: "1.4.5" },
  { node: OLD, deno: "2.9.0" },
])("%o is accepted", (versions) => {
  pretend(versions);
  expect(nodeVersionProblem()).toBe(undefined);
});

test.each([OLD, `${major - 1}.100.0`])("the embedded server does not start on Node %s", async (node) => {
  pretend({ node });
  await expect(Etcd.start({}, { memory: true })).rejects.toThrow(refusalOf(node));
});

test.each(["etcd --version", "etcd grpc-proxy --help", "etcdctl version", "etcdutl version"])(
  "%s fails on an old Node",
  (command) => {
    const [program, ...args] = command.split(" ");
    const script = `Object.defineProperty(process.versions, "node", { value: "${OLD}" });
      require(${JSON.stringify(join(ownBin(), "launch.js"))})("${program}");`;
    const { status, stdout, stderr } = spawnSync(process.execPath, ["-", ...args], {
      input: script,
      cwd: testDirectory(),
      encoding: "utf8",
      timeout: 100_000,
    });
    expect({ status, stdout, stderr }).toEqual({
      status: 1,
      stdout: "",
      stderr: expect.stringContaining(refusalOf(OLD)),
    });
  },
);
