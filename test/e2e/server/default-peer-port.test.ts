// Applications of 0.1.0 embed several members without choosing peer ports, because that release opened none.

import { join } from "node:path";
import { expect, test } from "vitest";
import { have, runInOwnNetwork } from "../../support/index.js";

test.skipIf(!have("network"))(
  "only an embedded member without peers starts if the default peer port is in use",
  async () => {
    const inUse = expect.stringContaining("listen tcp localhost:2380: bind: address already in use");
    expect(await runInOwnNetwork(join(import.meta.dirname, "default-peer-port.mjs"))).toEqual({
      first: "serves",
      peerStatus: 200,
      second: "serves",
      grown: inUse,
      listed: inUse,
      command: inUse,
    });
  },
);
