// upgrade.test.ts runs the same checks beside 0.6.0 and 0.7.0.

import { test } from "vitest";
import { have } from "../../support/index.js";
import { expectShortcutsBeside, expectWitnessesBeside } from "./round-trips.js";

test.runIf(have("reference"))("round trips are saved beside the Go etcd where that is safe", () =>
  expectShortcutsBeside("reference"),
);

test.runIf(have("reference"))("with five voters, only our members are asked to witness a read", () =>
  expectWitnessesBeside("reference"),
);
