// Builds a copy of the compiled server with bugs planted in it, which tests can start like the `etcd`
// command.

import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Patch } from "../../../src/sim/bugs/bug.js";
import { buildWith } from "../../../src/sim/bugs/build.js";
import { ownBin } from "../../support/index.js";

/** A published mistake of etcd, and how it is seen. */
export interface Advisory<Victim> {
  readonly id: string;
  readonly mistake: string;
  readonly patch: Patch;
  /** What the check must get to see. */
  readonly expected: readonly string[];
  /** What it sees where the mistake is. */
  readonly mistaken: readonly string[];
  readonly check: (victim: Victim) => Promise<string[]>;
}

export interface MistakenCopy {
  /** The program `etcd`. */
  readonly launcher: string;
  remove(): void;
}

export function mistakenCopy(patches: readonly Patch[]): MistakenCopy {
  const { dist, remove } = buildWith({ name: "advisories", breaks: "", patches });
  // Threads are started from there.
  const bin = join(dist, "../bin");
  cpSync(ownBin(), bin, { recursive: true });
  const launcher = join(bin, "etcd");
  // The usual launcher runs the bundle, which has no mistakes.
  writeFileSync(launcher, 'import("../dist/cli/etcd/main.js");\n');
  return { launcher, remove };
}
