import { expect, test } from "vitest";
import { SeededRandom, utf8 } from "#base";
import { KeyEntries } from "./entry.js";
import { hashBytes, KeyTable, UNSETTLED } from "./hash.js";
import { Pieces } from "./pieces.js";

test("keys whose hashes are all the same overflow into the ordered keys", () => {
  const entries = new KeyEntries();
  const table = new KeyTable(entries);
  const refs: number[] = [];
  const key = (n: number) => utf8(`k${n}`);
  for (let n = 0; n < 300; n++) {
    refs.push(entries.create(key(n)));
    table.insert(0xdeadbeef, refs[n]);
  }
  for (let n = 0; n < 300; n++) {
    const found = table.find(key(n), 0xdeadbeef);
    expect(found === refs[n] || found === UNSETTLED).toBe(true);
  }
  expect(table.find(key(0), 0xdeadbeef)).toBe(refs[0]);
  expect(table.find(key(299), 0xdeadbeef)).toBe(UNSETTLED);
  table.remove(0xdeadbeef, refs[0]);
  expect(table.find(key(0), 0xdeadbeef)).toBe(UNSETTLED);
  for (let n = 1; n < 300; n++) table.remove(0xdeadbeef, refs[n]);
});

test.each([
  [3, 0],
  [300, UNSETTLED],
])("a loaded table of %i equal hashes knows whether a key can be missing from it", (count, missing) => {
  const entries = new KeyEntries();
  const table = new KeyTable(entries);
  for (let n = 0; n < count; n++) table.insert(0xdeadbeef, entries.create(utf8(`k${n}`)));
  const loaded = new KeyTable(entries);
  const saved = Array.from(table.save(), ({ buffer }) => buffer.slice(0) as ArrayBuffer);
  loaded.load(new Pieces(saved));
  expect(loaded.find(utf8("k1"), 0xdeadbeef)).toBe(table.find(utf8("k1"), 0xdeadbeef));
  expect(loaded.find(utf8("other"), 0xdeadbeef)).toBe(missing);
});

test("inserts and removals in random order match a map", () => {
  const random = new SeededRandom(3);
  const entries = new KeyEntries();
  const table = new KeyTable(entries);
  const model = new Map<string, number>();
  // Few distinct hashes on purpose: long chains, and holes in the middle of them.
  const hashOf = (text: string) => Math.imul(hashBytes(utf8(text)) % 5000, 0x9e3779b1) >>> 0;
  for (let n = 0; n < 60_000; n++) {
    const text = `k${random.below(20_000)}`;
    const known = model.get(text);
    if (known === undefined) {
      const ref = entries.create(utf8(text));
      table.insert(hashOf(text), ref);
      model.set(text, ref);
    } else {
      expect(table.find(utf8(text), hashOf(text))).toBe(known);
      table.remove(hashOf(text), known);
      entries.destroy(known);
      model.delete(text);
    }
  }
  for (const [text, ref] of model) expect(table.find(utf8(text), hashOf(text))).toBe(ref);
  for (let n = 0; n < 20_000; n++) {
    if (!model.has(`k${n}`)) expect(table.find(utf8(`k${n}`), hashOf(`k${n}`))).toBe(0);
  }
});

test("hashes of similar keys are spread over all bits", () => {
  const seen = new Set<number>();
  const low = new Set<number>();
  const high = new Set<number>();
  for (let n = 0; n < 20_000; n++) {
    const hash = hashBytes(utf8(`/registry/pods/default/pod-${n}`));
    seen.add(hash);
    low.add(hash & 0x3fff);
    high.add(hash >>> 18);
  }
  expect(seen.size).toBeGreaterThan(19_990);
  // 20 000 balls in 16 384 bins leave about exp(-20000/16384) = 29.5 % empty.
  expect(low.size).toBeGreaterThan(11_300);
  expect(high.size).toBeGreaterThan(11_300);
});

test.each([
  ["abc", 0xb3dd93fa],
  ["abcd", 0x7b0d19da],
  ["/registry/pods", 0x05c01165],
])(
  "the hash of %s, which a saved index holds, is fixed and ignores the bytes around the key",
  (key, hash) => {
    expect(hashBytes(utf8(key))).toBe(hash);
    expect(hashBytes(utf8(`..${key}..`), 2, 2 + key.length)).toBe(hash);
  },
);

/** The number of keys that fill a segment of 16 Ki slots. */
const SEGMENT_KEYS = 10_240;

/** A table whose keys are numbers, with hashes that the test chooses. */
class NumberTable {
  readonly entries = new KeyEntries();
  table = new KeyTable(this.entries);
  readonly keys: { hash: number; ref: number }[] = [];
  private readonly word = new Uint32Array(1);
  private readonly key = new Uint8Array(this.word.buffer);

  add(count: number, hashOf: (n: number) => number): this {
    for (let n = 0; n < count; n++) {
      this.word[0] = this.keys.length;
      const added = { hash: hashOf(n) >>> 0, ref: this.entries.create(this.key) };
      this.table.insert(added.hash, added.ref);
      this.keys.push(added);
    }
    return this;
  }

  remove(n: number): void {
    this.table.remove(this.keys[n].hash, this.keys[n].ref);
  }

  find(n: number, hash = this.keys[n].hash): number {
    this.word[0] = n;
    return this.table.find(this.key, hash);
  }

  /** Returns the keys that a lookup does not find. */
  missing(): number[] {
    return [...this.keys.keys()].filter((n) => this.find(n) !== this.keys[n].ref);
  }

  /** Returns the number of slots in each saved segment. */
  segments(): number[] {
    return [...this.table.save()].flatMap((view) => (view instanceof Uint32Array ? [view.length / 2] : []));
  }

  reload(): void {
    const saved = Array.from(this.table.save(), ({ buffer }) => buffer.slice(0) as ArrayBuffer);
    this.table = new KeyTable(this.entries);
    this.table.load(new Pieces(saved));
  }
}

const spread = (n: number): number => Math.imul(n, 0x9e3779b1);

test.each([
  [40, [64]],
  [41, [128]],
  [SEGMENT_KEYS, [16_384]],
  [SEGMENT_KEYS + 1, [16_384, 16_384]],
])("a segment that is five eighths full doubles, or splits at 16 Ki slots: %i keys", (count, segments) => {
  const table = new NumberTable().add(count, spread);
  expect([table.segments(), table.missing()]).toEqual([segments, []]);
});

test("only the full segment splits, also after the table was saved and loaded", () => {
  const table = new NumberTable().add(SEGMENT_KEYS + 1, (n) => spread(n) | 0xc000_0000);
  // The hashes of the four segments begin with the bits 0, 10, 110 and 111.
  expect(table.segments()).toHaveLength(4);
  table.reload();
  table.add(SEGMENT_KEYS + 1, (n) => spread(n) & 0x7fff_ffff);
  expect([table.segments().length, table.missing()]).toEqual([5, []]);
});

test("removed keys leave room for as many new ones", () => {
  const table = new NumberTable().add(40, spread);
  for (let n = 0; n < 40; n++) table.remove(n);
  expect(table.add(40, spread).segments()).toEqual([64]);
});

test("removing a key leaves the others of its probe sequence reachable, also across the end of the segment", () => {
  const homes = [61, 61, 63, 62, 0, 61, 3, 2, 5, 5, 20, 20];
  for (const removed of homes.keys()) {
    const table = new NumberTable().add(homes.length, (n) => homes[n]);
    table.remove(removed);
    expect(table.missing()).toEqual([removed]);
  }
});

test.each([
  [128, [], 0],
  [129, [128], UNSETTLED],
])("a key is left out after 128 probes, which a grown segment remembers: %i keys", (count, missing, miss) => {
  const table = new NumberTable().add(count, () => 0).add(200, (n) => 128 + n);
  expect([table.segments(), table.missing(), table.find(-1, 0)]).toEqual([[1024], missing, miss]);
});

test("a segment whose hashes share all 18 high bits fills further instead of splitting", () => {
  const table = new NumberTable().add(SEGMENT_KEYS + 1, (n) => n);
  expect([table.segments().length, table.missing()]).toEqual([1 + 18, []]);
});
