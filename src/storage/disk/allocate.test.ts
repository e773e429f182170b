import { expect, onTestFinished, test, vi } from "vitest";

test.skipIf(process.platform !== "linux")(
  "a process that can start no other gets no space this way",
  async () => {
    // A module that has no shell yet, and an environment that is too long for one.
    vi.resetModules();
    const { allocate } = await import("./allocate.js");
    vi.stubEnv("LONG", "x".repeat(4 << 20));
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await allocate("/dev/null/file", 4096)).toBe(false);
  },
);
