// Checks a simulated cluster for leaks. After all clients have left, no member may still hold watchers,
// streams, queued events or pending proposals. final-state.ts counts them at the end of a run.

import type { Checker } from "./checker.js";
import { Report } from "./report.js";

const NAME = "resources";

export const resources: Checker = {
  name: NAME,
  check(history) {
    const report = new Report(NAME);
    for (const final of history.finals)
      for (const [what, count] of Object.entries(final.resources))
        if (count !== 0)
          report.add(
            `member ${final.member} still has ${count} ${what} after all clients have gone`,
            history.endedAt,
            final,
          );
    return report.violations;
  },
};
