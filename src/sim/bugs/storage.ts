// Deliberate bugs in the database, such as a meta page that is written too early. They are patched into a
// copy of the compiled code to prove that the cluster simulator detects them. Each breaks one rule of
// storage/bbolt/DESIGN.md.

import type { PlantedBug } from "./bug.js";

const PAGE_TABLE = "storage/bbolt/page-table.js";
const WRITER = "storage/bbolt/tree-writer.js";

export const STORAGE_BUGS: readonly PlantedBug[] = [
  {
    name: "metaBeforePages",
    breaks:
      "a commit does not wait until its pages are durable before it writes the meta page that leads to them",
    patches: [{ file: WRITER, find: "if (unsafeNoFsync)", replace: "if (true)" }],
  },
  {
    name: "replacedPagesReusedAtOnce",
    breaks:
      "a transaction writes over the pages that it replaces, which the file needs until the transaction has ended",
    patches: [{ file: PAGE_TABLE, find: "this.set(page + i, HELD);", replace: "this.set(page + i, FREE);" }],
  },
  {
    name: "firstChangeCounts",
    breaks:
      "of several changes of a key in one transaction the first one stays, the applied index among them",
    patches: [{ file: "storage/bbolt/changes.js", find: "|| a - b", replace: "|| b - a" }],
  },
  {
    name: "deletedRecordsStay",
    breaks: "a commit keeps records that were deleted: members and leases return with the next start",
    patches: [{ file: "storage/backend/write-batch.js", find: "?? DELETED", replace: "?? -2" }],
  },
  {
    name: "tombstonesReadAsValues",
    breaks:
      "the mark of a deletion at the end of a revision's key is not seen: deleted keys return with the next start",
    patches: [
      { file: "storage/backend/bbolt-backend.js", find: "value - key > REVISION_KEY", replace: "false" },
    ],
  },
  {
    name: "subRevisionLost",
    breaks:
      "all changes of a transaction are read as its first one: after a start, keys have the values of others",
    patches: [
      { file: "storage/backend/exchange.js", find: "return readUint32(key, at + 13);", replace: "return 0;" },
    ],
  },
];
