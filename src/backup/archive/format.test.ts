// Tests the files of the archive: their bytes, the errors for bad ones, and what the catalog derives from names.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { utf8, WireWriter } from "#base";
import { Entry, EntryType, NO_OPERATION, Operation, ParsedRequest, parseRequest } from "#proto";
import { catalogOf, chainFrom } from "./catalog.js";
import { withoutToken } from "./member-log.js";
import { basePath, parseSegment, segmentPath } from "./names.js";
import { checkContinues, decodeSegment, encodeSegment, entryChecksum } from "./segment.js";

const HISTORY = "archive-c/000001-new-0000002a";
const BEFORE = new Entry(2, 6, EntryType.Normal, utf8("before"));
const ENTRIES = [new Entry(3, 7), new Entry(3, 8, EntryType.Normal, utf8("request"))];

function pathOf(first: number, last: number, checksum = "0".repeat(16)): string {
  const facts = {
    sequence: 201,
    first,
    last,
    revision: last - 3,
    timeMs: 1000 * last,
    checksum,
    writer: "8e9e",
  };
  return segmentPath(HISTORY, facts);
}

const path = pathOf(7, 8, entryChecksum(ENTRIES[1]));
const SEGMENT = {
  path,
  previous: entryChecksum(BEFORE),
  entries: ENTRIES,
  marks: [{ index: 8, revision: 5, timeMs: 1_798_293_900_000 }],
};

test("a segment has the bytes of the golden file, which decodes to it", async () => {
  const golden = new URL("testdata/segment.hex", import.meta.url);
  const hex = Buffer.from(encodeSegment(SEGMENT)).toString("hex");
  await expect(`${hex.replace(/.{64}(?!$)/g, "$&\n")}\n`).toMatchFileSnapshot(golden.pathname);
  expect(decodeSegment(Uint8Array.from(Buffer.from(hex, "hex")), { path: `${path}.gz.age` })).toEqual(
    SEGMENT,
  );
  expect(readFileSync(new URL("../../../docs/formats/archive.md", import.meta.url), "utf8")).toContain(path);
});

test("every flipped bit, truncation and extension is an error that names the file", () => {
  const bytes = Uint8Array.from(encodeSegment(SEGMENT));
  for (let at = 0; at < bytes.length; at++) {
    expect(() => decodeSegment(bytes.subarray(0, at), { path })).toThrow(`${path} is truncated`);
    expect(() => decodeSegment(bytes.with(at, bytes[at] ^ (1 << (at % 8))), { path })).toThrow(path);
  }
  expect(() => decodeSegment(Uint8Array.of(...bytes, 0), { path })).toThrow("is corrupt");
  expect(() => decodeSegment(bytes, { path: pathOf(9, 9) })).toThrow(`it was written as ${path}`);
});

test("a segment continues the one before it only if they agree on that one's last entry", () => {
  const after = (entry: Entry) => () =>
    checkContinues(SEGMENT, parseSegment(pathOf(1, entry.index, entryChecksum(entry)), 0)!);
  for (const entry of [BEFORE, ENTRIES[0]]) {
    expect(after(entry)).not.toThrow();
    expect(after(new Entry(9, entry.index))).toThrow("is from another cluster's log");
  }
});

test("a login loses its token and becomes a request without effect; other entries are unchanged", () => {
  const entryOf = (field: number, body: Uint8Array): Entry => {
    const out = new WireWriter(64);
    out.varint((100 << 3) | 2);
    out.bytes(Uint8Array.of(0x08, 7));
    out.varint((field << 3) | 2);
    out.bytes(body);
    return new Entry(1, 1, EntryType.Normal, out.finish());
  };
  const login = Operation.Authenticate.encode({ name: "root", simpleToken: "secret" });
  const { data } = withoutToken(entryOf(Operation.Authenticate.field, login));
  const request = new ParsedRequest();
  parseRequest(data, request);
  expect([Buffer.from(data).includes("secret"), request.field, request.counter]).toEqual([
    false,
    NO_OPERATION,
    7,
  ]);
  const put = entryOf(Operation.Put.field, login);
  expect(withoutToken(put)).toBe(put);
});

/** @param bases negative if the full backup has been deleted */
function historyOf(bases: number[], segments: [number, number][]): ReturnType<typeof catalogOf>[number] {
  const names = bases.flatMap((signed) => {
    const index = Math.abs(signed);
    const base = { name: `etcd-c-${index}.db`, index, revision: index - 3, timeMs: 1000 * index };
    return [basePath(HISTORY, base), signed > 0 ? base.name : "notes.txt"];
  });
  names.push(...segments.map(([first, last]) => pathOf(first, last)));
  return catalogOf(names.map((name) => ({ name, bytes: 1 })))[0];
}

// biome-ignore format: a table, one case a line
test.each<[string, number[], [number, number][], string, string]>([
  ["segments that follow or overlap", [5, 12], [[4, 9], [8, 15], [10, 11], [16, 20]], "5-20", ""],
  ["a missing segment before a later backup", [5, 14], [[4, 9], [13, 20]], "5-9 14-20", "9-14"],
  ["a missing segment without a later backup", [5], [[4, 9], [13, 20]], "5-9", "9-20"],
  ["a missing last segment", [5], [[4, 9], [21, 20]], "5-9", "9-20"],
  ["a deleted backup", [-5, 12], [[4, 20]], "12-20", ""],
  ["a backup that is ahead of the segments", [5, 12], [[4, 9]], "5-9 12-12", ""],
  ["two such backups in quick succession", [5, 12, 20], [[4, 9]], "5-9 12-12 20-20", ""],
  ["a backup that the segments have not reached a minute later", [5, 12, 80], [[4, 9]], "5-9 12-12 80-80", "9-12 12-80"],
  ["no segments at all", [5, 12], [], "5-5 12-12", "5-12"],
  ["no backup yet", [], [[4, 9]], "", ""],
])("the catalog lists the right spans and gaps for %s", (_, bases, segments, spans, gaps) => {
  const history = historyOf(bases, segments);
  const shown = [history.spans, history.gaps].map((list) => list.map(({ from, to }) => `${from.index}-${to.index}`));
  expect(shown.map((list) => list.join(" "))).toEqual([spans, gaps]);
});

test("a file in an unknown format is a segment only if there is none with its name in a known one", () => {
  const [plain, encoded, converted] = [pathOf(4, 9), `${pathOf(10, 12)}.gz.age`, `${pathOf(13, 15)}.zst`];
  const names = [`${plain}.asc`, plain, `${encoded}.sig`, encoded, converted];
  const [{ segments }] = catalogOf(names.map((name) => ({ name, bytes: 1 })));
  expect(segments.map(({ path }) => path)).toEqual([plain, encoded, converted]);
});

test("a chain crosses a hole through a segment that covers it", () => {
  const history = historyOf(
    [5],
    [
      [4, 9],
      [13, 14],
      [8, 20],
    ],
  );
  expect(chainFrom(history, 5).map(({ last }) => last)).toEqual([9, 20]);
});
