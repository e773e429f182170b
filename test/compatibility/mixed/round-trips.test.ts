// upgrade.test.ts runs the same check beside our last release.

import { test } from "vitest";
import { have } from "../../support/index.js";
import { expectShortcutsBeside } from "./round-trips.js";

test.runIf(have("reference"))("round trips are saved beside the Go etcd where that is safe", () =>
  expectShortcutsBeside("reference"),
);
