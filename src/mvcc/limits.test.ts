// Tests how the limits on a single write follow from etcd's flags.

import { expect, test } from "vitest";
import { txnPartsMax, writeLimits } from "./limits.js";

test("a transaction may have 50 000 parts more than the three lists of its top level", () => {
  expect([128, 1000].map(txnPartsMax)).toEqual([50_384, 53_000]);
});

test("no limit on a response exceeds the largest gRPC message", () => {
  expect(writeLimits(128, 100 << 20)).toMatchObject({ responseBytes: 0x7fff_ffff, builtBytes: 0x7fff_ffff });
});

test("only a memory limit makes an estimate read more records", () => {
  expect(writeLimits()).toMatchObject({ samples: 128, unreadBytes: Number.POSITIVE_INFINITY });
  expect(writeLimits(0, 0, true)).toMatchObject({ samples: 512, unreadBytes: 16 << 20 });
});
