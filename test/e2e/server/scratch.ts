// Gives each test of a file a new temporary directory, and a list of resources to close afterwards.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach } from "vitest";

export interface Scratch {
  /** An empty folder, removed after the test. */
  root: string;
  /** Called after the test, the last one first. */
  closers: (() => unknown)[];
}

/** To be called once, at the top of a test file. */
export function useScratch(): Scratch {
  const scratch: Scratch = { root: "", closers: [] };
  beforeEach(() => {
    scratch.root = mkdtempSync(join(tmpdir(), "etcd-e2e-"));
    scratch.closers = [];
  });
  afterEach(async () => {
    for (const close of scratch.closers.reverse()) await close();
    rmSync(scratch.root, { recursive: true, force: true });
  });
  return scratch;
}
