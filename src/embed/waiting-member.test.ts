// Tests that a member serves probes and metrics while it is still waiting for a quorum.

import { expect, test } from "vitest";
import { ZapShapedLogger } from "#observability";
import { freePort } from "../../test/support/index.js";
import { Etcd } from "./etcd.js";

test("--listen-metrics-urls responds while there is no quorum", async () => {
  const [own, other, url] = await Promise.all([freePort(), freePort(), freePort()]).then((ports) =>
    ports.map((port) => `http://127.0.0.1:${port}`),
  );
  const waiting = new AbortController();
  const settings = {
    name: "a",
    listenPeerUrls: [own],
    initialAdvertisePeerUrls: [own],
    initialCluster: `a=${own},b=${other}`,
    listenClientUrls: ["http://127.0.0.1:0"],
    listenMetricsUrls: [url],
  };
  const logger = new ZapShapedLogger("fatal", "json", { write: () => {} });
  const started = Etcd.start(settings, { memory: true, logger, signal: waiting.signal });
  started.catch(() => {}); // it is waited for below
  const get = (path: string): Promise<Response> => fetch(url + path, { signal: AbortSignal.timeout(2000) });
  try {
    await expect.poll(() => get("/livez").then(({ status }) => status, String)).toBe(200);
    expect(await (await get("/health")).text()).toContain("RAFT NO LEADER");
    expect(await (await get("/metrics")).text()).toContain("\netcd_server_has_leader 0\n");
  } finally {
    waiting.abort(new Error("enough"));
  }
  await expect(started).rejects.toThrow("enough");
  await expect(get("/livez")).rejects.toThrow("fetch failed");
});
