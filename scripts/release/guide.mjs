// The manual that every package contains: findings and alerts point to docs/operating.md, which links to the rest.

import { cpSync } from "node:fs";
import { join } from "node:path";

const PATHS = ["docs", "contrib/grafana", "contrib/prometheus", "contrib/systemd"];

export function copyGuide(root, directory) {
  for (const path of PATHS) cpSync(join(root, path), join(directory, path), { recursive: true });
}
