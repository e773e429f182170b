import { expect, onTestFinished, test, vi } from "vitest";
import { FakeCluster } from "./testkit.js";
import type { Connector } from "./transport.js";

test("the first calls of new clients are spread over all endpoints", async () => {
  const random = vi.spyOn(Math, "random");
  onTestFinished(() => random.mockRestore());
  const cluster = new FakeCluster();
  // As with real sockets, connections complete one at a time, in the order in which they were dialled.
  const connector: Connector = {
    connect: async (target, options) => {
      await new Promise(setImmediate);
      return cluster.connect(target, options);
    },
  };
  for (const draw of [0, 0.4, 0.99]) {
    random.mockReturnValue(draw);
    const client = cluster.client([1, 2, 3], { connector });
    await client.kv.put("k", "v");
    client.close();
  }
  expect(cluster.calls).toEqual(["1 Put", "2 Put", "3 Put"]);
});
