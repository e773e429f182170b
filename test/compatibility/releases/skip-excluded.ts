// Skips the excluded tests of a release, and reports the reason with each.

import { basename } from "node:path";
import { beforeEach } from "vitest";
import { EXCLUDED } from "./excluded-tests.js";

beforeEach(({ task, skip }) => {
  const exclusion = EXCLUDED.find(
    ({ releases, file, test }) =>
      releases.includes(task.file.projectName ?? "") &&
      file === basename(task.file.name) &&
      test === task.name,
  );
  if (exclusion !== undefined) skip(exclusion.reason);
});
