// Provides the compiled code that simulated members run: either `dist`, or a temporary copy of it with a bug
// inserted on purpose, to test that the simulator detects it. The copy has the same layout as the project, so
// that imports such as `#raft` resolve in it. Only the JavaScript files are copied.

import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { RunPlan } from "../run.js";
import type { Patch, PlantedBug } from "./bug.js";

const PROJECT = fileURLToPath(new URL("../../..", import.meta.url));

/** The compiled code as it is. */
export const DIST = join(PROJECT, "dist");

export interface BuildWithBug {
  /** As `DIST`. */
  readonly dist: string;
  /** Deletes the copy. */
  remove(): void;
}

/** Copies the compiled code and plants a bug in the copy. Throws if the bug's patches do not fit the code. */
export function buildWith(bug: PlantedBug): BuildWithBug {
  const directory = mkdtempSync(join(tmpdir(), `etcd-ts-${bug.name}-`));
  const dist = join(directory, "dist");
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  try {
    cpSync(join(PROJECT, "package.json"), join(directory, "package.json"));
    symlinkSync(join(PROJECT, "node_modules"), join(directory, "node_modules"), "junction");
    cpSync(DIST, dist, { recursive: true, filter: isCode });
    for (const patch of bug.patches) {
      const file = join(dist, patch.file);
      writeFileSync(file, patched(readFileSync(file, "utf8"), patch));
    }
  } catch (error) {
    remove();
    throw error;
  }
  return { dist, remove };
}

function isCode(path: string): boolean {
  return path.endsWith(".js") || statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

/** Applies the patch to the text, in any indentation. Throws unless the text contains `find` exactly once. */
export function patched(text: string, { file, find, replace }: Patch): string {
  const parts = text.split(new RegExp(find.replace(/[^\w\s]/g, "\\$&").replaceAll("\n", "\\n *")));
  if (parts.length !== 2) throw new Error(`${file} has ${parts.length - 1} times, not once: ${find}`);
  return parts.join(replace);
}

/** Loads the simulation of a build into this process. */
export async function runPlanOf(dist: string): Promise<RunPlan> {
  const module = (await import(pathToFileURL(join(dist, "sim", "run.js")).href)) as { runPlan: RunPlan };
  return module.runPlan;
}
