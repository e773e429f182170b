// Tests the error that an operator reads when the database is corrupt.

import { expect, test } from "vitest";
import { CorruptBackendError } from "./backend.js";

test.each([
  [{}, "checksum mismatch"],
  [{ page: 3, offset: 12288 }, "checksum mismatch (page 3, offset 12288)"],
])("corruption at %j is reported with the file and the remedy", (place, detail) => {
  expect(new CorruptBackendError("/db", "checksum mismatch", place)).toMatchObject({
    name: "CorruptBackendError",
    detail,
    fields: { path: "/db", detail: "checksum mismatch", ...place },
    message:
      `database file /db is damaged: ${detail}. Remedy: if it is a backup or a copy, use another one. ` +
      "Otherwise stop this member, remove it from the cluster, move its data directory away and add it again " +
      "as a new member; on a single-member cluster restore the latest snapshot (etcdutl snapshot restore)",
  });
});
