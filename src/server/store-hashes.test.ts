// Tests the order in which the hashes of several clients are computed.

import { expect, test } from "vitest";
import { NODE_CLOCK } from "#base";
import { MemoryDisk } from "#storage";
import { hasherOf } from "./store-hashes.js";
import { Life } from "./testkit.js";

test("a client's hash does not wait for those that another client has queued", async () => {
  const { server } = await Life.begin(new MemoryDisk());
  const hashKv = hasherOf(server.state.store, NODE_CLOCK);
  const [greedy, light] = [{ client: "greedy" }, { client: "light" }];
  const order: string[] = [];
  const accounts = [...Array.from({ length: 20 }, () => greedy), light];
  await Promise.all(accounts.map((one) => hashKv(0, undefined, one).then(() => order.push(one.client))));
  await server.stop();
  expect(order.indexOf("light")).toBeLessThan(2);
});
