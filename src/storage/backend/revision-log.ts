// Presents the revisions of a database file that is not the backend's yet, so that its key index can be built
// while the old file still serves reads.

import type { DiskFile } from "#base";
import type { RevisionLog } from "#proto";
import { REVISION_KEY } from "../bbolt/keys.js";
import { LeafHeads } from "../bbolt/leaf-heads.js";
import { spaceOfRecord } from "../bbolt/page-builder.js";
import type { TreeReader } from "../bbolt/tree-reader.js";
import { exchangeMain, exchangeSub } from "./exchange.js";

/** @param leafCache see `StorageBackend.leafCache` */
export function revisionLogOf(reader: TreeReader, leafCache: DiskFile | undefined): RevisionLog {
  return {
    spaceOf: (valueLength) => spaceOfRecord(REVISION_KEY + valueLength, reader.pageSize),
    walk: (visit) =>
      new LeafHeads(leafCache).walk(reader, (bytes, key, value, end, leftOut = 0) => {
        const isTombstone = value - key > REVISION_KEY;
        visit(
          exchangeMain(bytes, key),
          exchangeSub(bytes, key),
          isTombstone,
          bytes,
          value,
          end,
          end - value + leftOut,
        );
      }),
  };
}
