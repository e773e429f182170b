// Tests that a tool's output is removed unless it is complete.

import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { allOrNothing, temporaryName } from "./all-or-nothing.js";

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "etcd-test-output-"));
});
afterEach(() => rmSync(root, { recursive: true }));

test("a failure removes the output of that call, and of no other", async () => {
  const [kept, removed] = [temporaryName(join(root, "db")), temporaryName(join(root, "db"))];
  expect(kept).toMatch(/db\.tmp-[0-9a-f]{8}$/);
  const result = await allOrNothing([kept], async () => {
    mkdirSync(kept);
    const failing = allOrNothing([join(root, "never written"), removed], async () => {
      mkdirSync(join(removed, "member"), { recursive: true });
      throw new Error("full");
    });
    await expect(failing).rejects.toThrow("full");
    return "done";
  });
  expect([result, existsSync(kept), existsSync(removed)]).toEqual(["done", true, false]);
});

test.each(["SIGINT", "SIGTERM", "SIGHUP"])(
  "%s has one listener for as long as any output is unfinished",
  async (signal) => {
    const others = process.listenerCount(signal);
    const expectListeners = async (count: number) =>
      expect(process.listenerCount(signal)).toBe(others + count);
    await allOrNothing([], async () => {
      await expectListeners(1);
      await allOrNothing([], () => expectListeners(1));
      await expectListeners(1);
    });
    await expectListeners(0);
  },
);

test.each([
  ["removes all unfinished output, and then ends the process", 0, [[process.pid, "SIGHUP"]]],
  ["is left to an application that has its own listener", 1, []],
])("a signal %s", async (_, ownListeners, kills) => {
  const others = process.listeners("SIGHUP");
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  onTestFinished(() => {
    kill.mockRestore();
    process.removeAllListeners("SIGHUP");
    for (const listener of others) process.on("SIGHUP", listener);
  });
  process.removeAllListeners("SIGHUP");
  if (ownListeners > 0) process.on("SIGHUP", () => {});
  const paths = [join(root, "outer"), join(root, "inner")];
  for (const path of paths) mkdirSync(path);
  await allOrNothing([paths[0]], () =>
    allOrNothing([paths[1]], async () => {
      process.emit("SIGHUP", "SIGHUP");
      // The repeated signal ends the process only if no listener is left.
      expect([kill.mock.calls, process.listenerCount("SIGHUP")]).toEqual([kills, 2 * ownListeners]);
    }),
  );
  expect(paths.filter((path) => existsSync(path))).toEqual(ownListeners > 0 ? paths : []);
});
