// Finds a program that the test needs, or exits with the command that installs it.

import { existsSync } from "node:fs";
import { resolve } from "node:path";

export function findProgram(directory: string, name: string, installer: string): string {
  const path = resolve(directory, name);
  if (existsSync(path)) return path;
  console.error(`${path} is missing: run ${installer}`);
  process.exit(2);
}
