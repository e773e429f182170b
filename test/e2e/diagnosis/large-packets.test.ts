// Tests the diagnosis of peer links whose MTU is too small, with packets that the kernel really drops.

import { join } from "node:path";
import { expect, test } from "vitest";
import { have, runInOwnNetwork } from "../../support/index.js";

test.runIf(have("nftables"))("links that drop large packets are diagnosed as stuck writes", async () => {
  const seen = await runInOwnNetwork(join(import.meta.dirname, "large-packets.mjs"));
  expect(seen).toEqual({
    before: [],
    write: "rejected",
    after: ["EtcdWritesStuck"],
  });
});
