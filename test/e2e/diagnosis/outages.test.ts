// Tests the diagnosis of outages beside a standby and a learner. A killed process refuses connections, and a
// machine without power does not, so each outage happens in both ways.

import { join } from "node:path";
import { expect, test } from "vitest";
import { CHROMIUM, have, runInOwnNetwork } from "../../support/index.js";

test.runIf(have("nftables") && have("prometheus") && have("chromium"))(
  "the doctor, the alerts and the console judge the quorum by voters alone, and their commands work",
  { timeout: 600_000 },
  async () => {
    const failures = await runInOwnNetwork(join(import.meta.dirname, "outages.mjs"), CHROMIUM);
    expect(failures).toEqual([]);
  },
);
