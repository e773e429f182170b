// Formats and parses the names of WAL segments, and finds the segments in a directory. A name is
// `<seq>-<index>.wal`, both as 16 hex digits, so names sort in order. `seq` counts segments from 0, and
// `index` is the Raft index of the first entry that the segment may hold. Other files are not segments:
// `N.tmp` is a preallocated one, and `*.broken` is a copy from before a repair.

import type { Disk } from "#base";
import { WalError } from "./wal-error.js";

const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

/** The file with the data's history ID. It is in `member`, and the WAL has a copy beside its segments. */
export const HISTORY_FILE = "history.json";

/** Whether a file in a --wal-dir is the member's own. */
export function isWalFile(name: string): boolean {
  return name === HISTORY_FILE || /\.wal(\.broken)?$/.test(name);
}

export interface SegmentName {
  readonly name: string;
  readonly sequence: number;
  /** Raft index of the first entry that the segment may hold. */
  readonly firstIndex: number;
}

export function segmentName(sequence: number, firstIndex: number): string {
  return `${hex16(sequence)}-${hex16(firstIndex)}.wal`;
}

export function hex16(value: number): string {
  return value.toString(16).padStart(16, "0");
}

/** Returns undefined if the name is not that of a segment. */
export function parseSegmentName(name: string): SegmentName | undefined {
  const match = NAME.exec(name);
  if (match === null) return undefined;
  const sequence = Number.parseInt(match[1], 16);
  const firstIndex = Number.parseInt(match[2], 16);
  return Number.isSafeInteger(sequence) && Number.isSafeInteger(firstIndex)
    ? { name, sequence, firstIndex }
    : undefined;
}

/** The segments in `directory` in order; none when there is no such directory. */
export async function listSegments(disk: Disk, directory: string): Promise<SegmentName[]> {
  if ((await disk.stat(directory)) === undefined) return [];
  return (await disk.list(directory)).flatMap((name) => parseSegmentName(name) ?? []);
}

/** Returns the segment that holds the entry after `index`, and all later ones. Throws if any is missing. */
export function segmentsFrom(
  segments: readonly SegmentName[],
  index: number,
  directory: string,
): SegmentName[] {
  const first = segments.findLastIndex(({ firstIndex }) => firstIndex <= index);
  if (first < 0) {
    const cause =
      segments.length === 0 ? "there is no segment" : `the first segment starts at ${segments[0].firstIndex}`;
    throw new WalError("not-found", `wal: file not found which matches the snapshot index '${index}'`, {
      file: directory,
      cause,
    });
  }
  const chosen = segments.slice(first);
  for (let i = 1; i < chosen.length; i++) {
    if (chosen[i].sequence === chosen[i - 1].sequence + 1) continue;
    throw new WalError("corrupt", "wal: file sequence numbers do not increase continuously", {
      file: `${directory}/${chosen[i].name}`,
      cause: `a segment is missing after ${chosen[i - 1].name}`,
    });
  }
  return chosen;
}
