// Copies the manual into a release package, because findings and alerts link to its pages by relative path.

import { cpSync } from "node:fs";
import { join } from "node:path";

const PATHS = ["docs", "contrib/grafana", "contrib/helm", "contrib/prometheus", "contrib/systemd"];

export function copyGuide(root, directory) {
  // The chart has relative symlinks to the alerts and the dashboard, which must not become absolute.
  const options = { recursive: true, verbatimSymlinks: true };
  for (const path of PATHS) cpSync(join(root, path), join(directory, path), options);
}
