// Tests which records count towards the hash by which members are compared.

import { expect, test } from "vitest";
import { crc32c, utf8 } from "#base";
import { bucketOf, imageOf, leafOf, openImage } from "../bbolt/testkit.js";
import { MemoryDisk } from "../disk/index.js";
import { hashOf } from "./tree-hash.js";

test("the hash covers names, keys and values, except the meta keys that differ between members", async () => {
  const meta = leafOf(["confState", "2"], ["consistent_index", "3"], ["storageVersion", "4"], ["term", "5"]);
  const root = leafOf(
    bucketOf("alarm", leafOf()),
    bucketOf("auth", leafOf(["term", "1"])),
    bucketOf("meta", meta),
  );
  const { reader } = await openImage(new MemoryDisk(), imageOf(root));
  expect(hashOf(reader)).toBe(crc32c(0, utf8("alarm auth term 1 meta confState 2".replaceAll(" ", ""))));
});
