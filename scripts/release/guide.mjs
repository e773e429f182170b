// Copies the manual into a release package, because findings and alerts link to its pages by relative path.

import { cpSync } from "node:fs";
import { join } from "node:path";

const PATHS = ["docs", "contrib/grafana", "contrib/prometheus", "contrib/systemd"];

export function copyGuide(root, directory) {
  for (const path of PATHS) cpSync(join(root, path), join(directory, path), { recursive: true });
}
