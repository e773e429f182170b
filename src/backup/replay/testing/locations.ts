// Test helper: a small backup directory with real files, written from a short script. It is removed after the
// test.

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { onTestFinished } from "vitest";
import { formatTime, utf8 } from "#base";
import { Operation } from "#proto";
import { testDirectory } from "#testing";
import { BackupSource, type SourceOptions } from "../source.js";
import { Recording, type RecordingOptions } from "../testkit.js";
import { A } from "./names.js";

/** The range of the keys that a script puts. */
export const KEYS = { key: utf8("/a/"), rangeEnd: utf8("/a0") };
/** The content of a full backup that cannot be read although it is not known to be corrupt, and its error. */
export const MISNAMED = gzipSync("");
export const MISNAMED_TEXT = "it is compressed with gzip: rename it so that it ends in .gz";
/** The error of a full backup that lacks its SHA-256. */
export const NO_HASH_TEXT = "it has no SHA-256 at its end, so it is truncated or is not a backup";

export const secondAt = (second: number): string => formatTime(1000 * second);

const STEPS = ["begin", "put", "compact", "elect", "base", "lone", "segment", "lost", "stale", "backlog"];

export interface ScriptOptions extends RecordingOptions {
  /** The history ID in the database. */
  readonly carried?: string;
  /** The arguments of `Recording.label`, which is called at the end. */
  readonly label?: [id: string, cause: string, ...ancestors: string[]] | undefined;
}

/**
 * Records the archive directory A of the cluster c, unless the options name others. The clock starts at the Unix
 * epoch.
 * @param script the steps. Each of the first four has a mark, and so takes one second:
 *   - "begin": the archive begins with a full backup.
 *   - "put": the key /a/REVISION is written.
 *   - "compact": the current revision is compacted.
 *   - "elect": a new term begins.
 *   - "base", "lone": a full backup is saved, with or without a file in the archive that refers to it.
 *   - "segment": the entries so far are archived.
 *   - "lost": the same, but the file is then deleted.
 *   - "stale": the same, but under the time of the segment before it, as without a quorum.
 *   - "backlog": the same, but without marks, and also under the revision of the segment before it.
 */
export async function newRecording(
  script: string,
  { carried, label, ...options }: ScriptOptions = {},
): Promise<Recording> {
  const location = testDirectory();
  const recording = await Recording.open(location, 1, { clusterId: "c", history: A, startMs: 0, ...options });
  if (carried !== undefined) recording.carry(carried);
  let archived = { revision: 1, timeMs: 0 };
  for (const step of script.split(" ").filter(Boolean)) {
    if (!STEPS.includes(step)) throw new Error(`unknown step "${step}" in "${script}"`);
    const { revision, timeMs } = recording;
    if (step === "put") recording.apply(Operation.Put, { key: utf8(`/a/${revision + 1}`) });
    if (step === "compact") recording.apply(Operation.Compaction, { revision: BigInt(revision) });
    if (step === "elect") {
      recording.term++;
      recording.elect();
    }
    if (["put", "compact", "elect"].includes(step)) recording.mark();
    if (step === "begin") await recording.begin();
    if (step === "base" || step === "lone") await recording.backUp(step === "base");
    if (step === "segment" || step === "lost") await recording.archive(false);
    if (step === "begin" || step === "segment") archived = { revision, timeMs };
    if (step === "lost") rmSync(join(location, recording.segments.at(-1)!));
    if (step === "backlog") Object.assign(recording.marks.at(-1)!, { revision: archived.revision });
    if (step === "stale" || step === "backlog")
      await recording.archive(false, { timeMs: archived.timeMs, hasMarks: step === "stale" });
  }
  if (label !== undefined) recording.label(...label);
  return recording;
}

interface Files extends Pick<Recording, "backups" | "segments"> {
  readonly contents: ReadonlyMap<string, Uint8Array>;
}

/** The files of each script. Running one takes longer than most of the tests that use it. */
const recorded = new Map<string, Files>();

/** Writes the files of `newRecording` to a location, which is a new one by default. */
export async function record(
  script: string,
  { location = testDirectory(), ...options }: ScriptOptions & { location?: string } = {},
): Promise<Pick<Recording, "location" | "backups" | "segments">> {
  const key = JSON.stringify([script, options]);
  if (!recorded.has(key)) recorded.set(key, filesOf(await newRecording(script, options)));
  const { backups, segments, contents } = recorded.get(key)!;
  for (const [name, content] of contents) overwrite(location, name, content);
  return { location, backups, segments };
}

function filesOf({ location, backups, segments }: Recording): Files {
  const names = readdirSync(location, { recursive: true, encoding: "utf8" });
  const files = names.filter((name) => statSync(join(location, name)).isFile());
  return {
    backups,
    segments,
    contents: new Map(files.map((name) => [name, readFileSync(join(location, name))])),
  };
}

/** Opens a source until the end of the test, by default as a reader of keys does. */
export async function openSource(
  path: string,
  options: SourceOptions = {},
  purpose: { isForKeys?: boolean; isOnePass?: boolean } = {},
): Promise<{ source: BackupSource; warnings: string[]; scratchParent: string }> {
  const warnings: string[] = [];
  const scratchParent = testDirectory();
  const source = await BackupSource.open(
    path,
    { ...options, warn: (message) => warnings.push(message) },
    { hash: "optional", isForKeys: true, scratchParent, ...purpose },
  );
  onTestFinished(() => source.close());
  return { source, warnings, scratchParent };
}

/** Adds files of which only the names matter. */
export function addNames(location: string, ...names: string[]): void {
  for (const name of names) overwrite(location, name);
}

/** Writes or overwrites a file, and returns its path. */
export function overwrite(location: string, name: string, content: Uint8Array | string = "corrupt"): string {
  mkdirSync(dirname(join(location, name)), { recursive: true });
  writeFileSync(join(location, name), content);
  return join(location, name);
}

/** Removes the SHA-256 from a full backup, and returns its path. */
export function stripHash(location: string, name: string): string {
  return overwrite(location, name, readFileSync(join(location, name)).subarray(0, -32));
}

/** Replaces a file by NAME.gz, and returns the path of that. */
export function compress(location: string, name: string): string {
  const content = gzipSync(readFileSync(join(location, name)));
  rmSync(join(location, name));
  return overwrite(location, `${name}.gz`, content);
}

/** Returns the message with which a call is rejected, or else its result. */
export function orMessage<T>(call: Promise<T>): Promise<T | string> {
  return call.catch((error: Error) => error.message);
}
