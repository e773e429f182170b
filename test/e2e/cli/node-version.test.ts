import { readFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { Etcd } from "./etcd.js";
import { checkNodeVersion } from "./node-version.js";

const { engines } = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));
const [major, minor] = engines.node.slice(">=".length).split(".").map(Number);

test.each([`${major}.${minor}.0`, `${major}.100.1`, `${major + 1}.0.0-nightly`])(
  "Node %s is accepted",
  (version) => {
    expect(() => checkNodeVersion(version)).not.toThrow();
  },
);

test.each([`${major}.${minor - 1}.9`, `${major - 1}.100.0`])(
  "a member does not start on Node %s",
  async (node) => {
    const versions = vi.spyOn(process, "versions", "get").mockReturnValue({ ...process.versions, node });
    onTestFinished(() => versions.mockRestore());
    await expect(Etcd.start({}, { memory: true })).rejects.toThrow(
      `needs Node ${major}.${minor} or later, but this is Node ${node}; upgrade Node`,
    );
  },
);
