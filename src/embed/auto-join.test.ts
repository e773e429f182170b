// The settings of --auto-join, and a start that is cancelled. test/e2e/auto-join.test.ts runs whole clusters.

import { expect, test } from "vitest";
import { freePort } from "../../test/support/index.js";
import { Etcd } from "./etcd.js";

async function settingsOfOneOfTwo() {
  const ports = [await freePort(), await freePort(), await freePort()];
  const [own, other, metrics] = ports.map((port) => `http://127.0.0.1:${port}`);
  return {
    autoJoin: true,
    name: "a",
    listenPeerUrls: [own],
    initialAdvertisePeerUrls: [own],
    initialCluster: `a=${own},b=${other}`,
    listenClientUrls: ["http://127.0.0.1:0"],
    listenMetricsUrls: [metrics],
  };
}

test.each([
  [{ discoverySrv: "localhost" }, "cannot be combined with --discovery-token or --discovery-srv"],
  [{ initialCluster: "a" }, "error setting up initial cluster"],
  [{ initialAdvertisePeerUrls: ["http://localhost:1"] }, "spelled the same in both flags"],
  [{ name: "c" }, `couldn't find local name "c"`],
])("%j is rejected", async (wrong, message) => {
  await expect(Etcd.start({ ...(await settingsOfOneOfTwo()), ...wrong }, { memory: true })).rejects.toThrow(
    message,
  );
});

test("a member that waits says why, and releases its ports when the start is cancelled", async () => {
  const settings = await settingsOfOneOfTwo();
  const waiting = new AbortController();
  const started = Etcd.start(settings, { memory: true, signal: waiting.signal }).catch(String);
  const get = (url: string): Promise<string> => fetch(url).then((response) => response.text(), String);
  const readiness = `${settings.listenMetricsUrls[0]}/readyz?exclude=listed`;
  try {
    await expect
      .poll(() => get(readiness))
      .toMatch(/only when every listed member is reachable.*\(b: unreachable/);
  } finally {
    waiting.abort(new Error("enough"));
  }
  expect(await started).toBe("Error: enough");
  for (const url of [readiness, settings.listenPeerUrls[0]]) expect(await get(url)).toContain("fetch failed");
});
