// Tests that the client fails over from a member whose packets are dropped as quickly as from a frozen one.
// In both cases the connections stay open.

import { join } from "node:path";
import { expect, test } from "vitest";
import { have, runInOwnNetwork } from "../../support/index.js";

test.skipIf(!have("network"))(
  "watches, leases and reads leave a member whose packets are dropped",
  async () => {
    const seen = await runInOwnNetwork(join(import.meta.dirname, "lost-packets.mjs"));
    expect(seen).toMatchObject({ event: "seen", isSessionKept: true });
  },
);
