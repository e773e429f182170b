// What test/compatibility/interop/v2-keys.slow.test.ts cannot show with a real etcd: expiry, and users and roles.

import { expect, test } from "vitest";
import { utf8, WireWriter } from "#base";
import { Entry, EntryType } from "#proto";
import { findV2Keys, v2KeysProblem } from "./v2-keys.js";

const NOW_MS = Date.parse("2026-01-01T00:00:00Z");

function put(path: string, expiresMs: number, prevValue = ""): Entry {
  const out = new WireWriter();
  out.bytesField(0x12, utf8("PUT"));
  out.bytesField(0x1a, utf8(path));
  out.bytesField(0x32, utf8(prevValue));
  out.bigintField(0x48, BigInt(expiresMs) * 1_000_000n);
  return new Entry(1, 1, EntryType.Normal, out.finish());
}

function snapshot(expiries: Readonly<Record<string, string>>): Uint8Array {
  const leaves = Object.entries(expiries).map(([Path, ExpireTime]) => ({ Path, ExpireTime, Children: null }));
  return utf8(JSON.stringify({ Root: { Path: "/", Children: { ...leaves } } }));
}

test("expired keys do not count, unless their TTL was extended", () => {
  const [past, future] = ["2025-12-31T23:59:59.123456789Z", "2026-01-01T02:00:01+02:00"];
  const data = snapshot({ "/1/expired": past, "/1/extended": past, "/1/alive": future });
  const entries = [put("/1/extended", NOW_MS + 1000), put("/1/brief", NOW_MS - 1000)];
  expect(findV2Keys(data, entries, NOW_MS)).toEqual(["/alive", "/extended"]);
});

test("a conditional write may have failed, so it never shortens the life of a key", () => {
  expect(findV2Keys(undefined, [put("/1/a", 0), put("/1/a", NOW_MS - 1000, "x")], NOW_MS)).toEqual(["/a"]);
});

test("users and roles count, but neither the membership nor the switch of authentication", () => {
  const paths = ["/0/version", "/2/enabled", "/2/users/root", "/2/roles/guest"];
  const data = snapshot(Object.fromEntries(paths.map((path) => [path, "0001-01-01T00:00:00Z"])));
  expect(findV2Keys(data, [], NOW_MS)).toEqual(["role guest", "user root"]);
});

test("the error names only a few keys", () => {
  expect(v2KeysProblem("/data", ["/a", "/b", "/c", "/d", "/e"])).toContain('("/a", "/b", "/c", and 2 more)');
});
