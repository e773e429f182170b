// Builds the Go programs that drive members through etcd's own client. They use the module and the flags of
// the reference etcd, so they need no further downloads and share its compiled packages.

import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";

const MODULE = join(import.meta.dirname, "../../test/compatibility/reference-3.7");

/**
 * @param {string} source the directory with the Go files
 * @param {string} program where the executable goes
 * @returns {string} `program`
 */
export function buildGoProgram(source, program) {
  const files = readdirSync(source)
    .filter((name) => name.endsWith(".go"))
    .map((name) => join(source, name));
  execFileSync("go", ["build", "-trimpath", "-o", program, ...files], { cwd: MODULE, stdio: "inherit" });
  return program;
}
