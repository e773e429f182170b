import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  compareBytes,
  concatBytes,
  crc32c,
  equalBytes,
  Panic,
  panic,
  printable,
  Ring,
  SeededRandom,
  utf8,
  utf8Text,
  varintSize,
  WireError,
  WireReader,
  WireWriter,
} from "./index.js";

describe("crc32c", () => {
  test("gives the check values of RFC 3720 B.4 and of the CRC catalogue", () => {
    expect(crc32c(0, utf8("123456789"))).toBe(0xe3069283);
    expect(crc32c(0, new Uint8Array(32))).toBe(0x8a9136aa);
    expect(crc32c(0, new Uint8Array(32).fill(0xff))).toBe(0x62a8ab43);
  });

  test("gives the same checksum incrementally as at once, wherever the input is split", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(100), (bytes, cut) => {
        const at = Math.min(cut, bytes.length);
        expect(crc32c(crc32c(0, bytes, 0, at), bytes, at)).toBe(crc32c(0, bytes));
      }),
    );
  });

  test("is the same for long input, which is read as words, at any alignment", () => {
    const random = new SeededRandom(1);
    const bytes = Uint8Array.from({ length: 3000 }, () => random.below(256));
    for (let start = 0; start < 20; start++) {
      const end = 1500 + random.below(1500);
      let sum = 7;
      for (let at = start; at < end; at += 100) sum = crc32c(sum, bytes, at, Math.min(end, at + 100));
      expect(crc32c(7, bytes, start, end)).toBe(sum);
      expect(crc32c(7, bytes.subarray(start), 0, end - start)).toBe(sum);
    }
  });

  test("differs for every single-bit flip", () => {
    const bytes = utf8("the quick brown fox");
    const sum = crc32c(0, bytes);
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      const flipped = bytes.slice();
      flipped[bit >> 3] ^= 1 << (bit & 7);
      expect(crc32c(0, flipped)).not.toBe(sum);
    }
  });
});

describe("Ring", () => {
  test("behaves like an array used as a queue", async () => {
    await fc.assert(
      fc.property(fc.array(fc.option(fc.integer())), (operations) => {
        const ring = new Ring<number>(2);
        const model: number[] = [];
        for (const op of operations) {
          if (op === null) expect(ring.shift()).toBe(model.shift());
          else {
            ring.push(op);
            model.push(op);
          }
          expect(ring.length).toBe(model.length);
          expect(ring.peek()).toBe(model[0]);
          expect(ring.peek(2)).toBe(model[2]);
        }
      }),
    );
  });
});

describe("SeededRandom", () => {
  test("is deterministic for one seed and differs between seeds", () => {
    const draw = (seed: number) =>
      Array.from({ length: 20 }, () => new SeededRandom(seed)).map((r) => r.uint32());
    expect(draw(1)).toEqual(draw(1));
    expect(new SeededRandom(1).uint32()).not.toBe(new SeededRandom(2).uint32());
  });

  test("spreads evenly: 16 buckets of 160 000 draws are within 5 standard deviations", () => {
    const random = new SeededRandom(7);
    const counts = new Array<number>(16).fill(0);
    for (let i = 0; i < 160_000; i++) counts[random.below(16)]++;
    for (const count of counts) expect(Math.abs(count - 10_000)).toBeLessThan(5 * Math.sqrt(10_000));
  });
});

describe("bytes", () => {
  test("orders as unsigned bytes, prefixes first", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 5 }), fc.uint8Array({ maxLength: 5 }), (a, b) => {
        expect(Math.sign(compareBytes(a, b))).toBe(Math.sign(Buffer.compare(a, b)));
        expect(equalBytes(a, b)).toBe(compareBytes(a, b) === 0);
        expect(Array.from(concatBytes([a, b]))).toEqual([...a, ...b]);
      }),
    );
  });

  test("prints non-ASCII bytes as hex", () => {
    expect(printable(new Uint8Array([0x61, 0, 0xff, 0x5c]))).toBe("a\\x00\\xff\\x5c");
  });

  test("decodes text losslessly, including a byte order mark", () => {
    for (const text of ["", "root", "\ufeffroot", "zoé 😀"]) expect(utf8Text(utf8(text))).toBe(text);
  });
});

describe("wire", () => {
  test("knows the size of every varint that it writes", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER }), (value) => {
        const w = new WireWriter(1);
        w.varint(value);
        expect(w.length).toBe(varintSize(value));
        expect(new WireReader(w.finish()).uint64()).toBe(value);
      }),
    );
  });

  test("reads any 64 bits as each kind of number", async () => {
    await fc.assert(
      fc.property(
        fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
        fc.integer({ min: 0, max: 63 }),
        (bits, shift) => {
          const value = bits >> BigInt(shift);
          const w = new WireWriter(1);
          w.bigint(value);
          const reader = (): WireReader => new WireReader(w.view());
          const signed = BigInt.asIntN(64, value);
          const limit = BigInt(Number.MAX_SAFE_INTEGER);
          expect(reader().bigUint64()).toBe(value);
          expect(reader().bigInt64()).toBe(signed);
          expect(reader().uint32()).toBe(Number(value & 0xffffffffn));
          expect(reader().int64()).toBe(Number(signed > limit ? limit : signed < -limit ? -limit : signed));
          if (value <= limit) expect(reader().uint64()).toBe(Number(value));
          else expect(() => reader().uint64()).toThrow(WireError);
          if (value > 0n) expect(() => reader().delimited(), "nothing follows").toThrow(WireError);
        },
      ),
    );
  });

  test.each([["80"], ["00"], ["07"], ["80 00"], ["80 80 80 80 10"], ["8a 80 80 80 80 80 01"]])(
    "rejects %o as a tag",
    (hex) => {
      const bytes = Uint8Array.from(hex.split(" "), (byte) => Number.parseInt(byte, 16));
      expect(() => new WireReader(bytes).tag()).toThrow(WireError);
    },
  );

  test("reads tags up to the largest field number", () => {
    const w = new WireWriter(1);
    for (const tag of [8, 0x7f, 0x80, 2 ** 32 - 1]) w.varint(tag);
    const r = new WireReader(w.finish());
    expect([r.tag(), r.tag(), r.tag(), r.tag(), r.tag()]).toEqual([8, 0x7f, 0x80, 2 ** 32 - 1, 0]);
  });

  test("writes strings and bytes with their lengths", () => {
    const w = new WireWriter(1);
    w.string("grüße");
    w.bytes(utf8("x".repeat(100)));
    const r = new WireReader(w.finish());
    expect(printable(r.bytes())).toBe("gr\\xc3\\xbc\\xc3\\x9fe");
    expect(r.bytes().length).toBe(100);
    expect(r.done).toBe(true);
  });
});

test("a panic carries its fields", () => {
  try {
    panic("commit past end of log", { toIndex: 2 });
  } catch (error) {
    expect(error).toBeInstanceOf(Panic);
    expect((error as Panic).fields).toEqual({ toIndex: 2 });
  }
});
