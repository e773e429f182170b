// Reads the metadata of a WAL, which names its member and cluster, without opening the WAL for writing.

import type { Disk } from "#base";
import { withFile } from "../disk/whole-file.js";
import { listSegments } from "./names.js";
import { RecordType } from "./record.js";
import { SegmentReader, Step } from "./segment-reader.js";

/**
 * Returns the metadata of the newest segment, or undefined if the directory has no segment.
 * @throws WalError or DiskError
 */
export async function metadataOfWal(disk: Disk, directory: string): Promise<Uint8Array | undefined> {
  const newest = (await listSegments(disk, directory)).at(-1);
  if (newest === undefined) return undefined;
  return withFile(disk, `${directory}/${newest.name}`, "r", async (file) => {
    const reader = new SegmentReader(file, await file.size(), 0, { isLast: true, checkAll: true });
    for (const { head } = reader; ;) {
      const step = reader.next();
      if (step === Step.NeedMore) await reader.fill();
      else if (step === Step.Record && head.type === RecordType.Crc) reader.crc = head.crc;
      else if (step === Step.Record && head.type === RecordType.Metadata)
        return reader.window.slice(head.dataStart, head.dataEnd);
      else throw reader.corrupt("the segment does not begin with its metadata");
    }
  });
}
