// Tests how the suffix of a file selects its decoding, and the exact error for each kind of damage.

import { buffer, text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { Encrypter, generateIdentity, identityToRecipient } from "age-encryption";
import { expect, test } from "vitest";
import { Secret } from "#base";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { type Chunks, readDecoded } from "./index.js";

const identity = await generateIdentity();
const encrypter = new Encrypter();
encrypter.addRecipient(await identityToRecipient(identity));
const ENCRYPTED = await encrypter.encrypt("content");
const BOTH = await encrypter.encrypt(gzipSync("content"));
const VERSION_LINE = Buffer.from("age-encryption.org/v1\n");

function decoded(name: string, chunks: Chunks): AsyncIterable<Uint8Array> {
  const store = new MemoryStore();
  store.read = async function* () {
    yield* chunks;
  };
  return readDecoded(store, name, [new Secret(identity)]);
}

test.each([
  ["file", Buffer.from("content")],
  ["file.gz", gzipSync("content")],
  ["file.age", ENCRYPTED],
  ["file.gz.age", BOTH],
])("%s is decoded according to its suffix, also if it arrives in small chunks", async (name, file) => {
  expect(await text(decoded(name, [file.subarray(0, 3), file.subarray(3, 7), file.subarray(7)]))).toBe(
    "content",
  );
});

const NOT_AGE = "it is corrupt, or not in the binary format of age (without --armor)";

test.each<[string, Uint8Array[], string]>([
  [
    "a.gz",
    [gzipSync("content").subarray(0, 12)],
    "it is corrupt or truncated (gzip: unexpected end of file)",
  ],
  ["a.age", [Buffer.from("-----BEGIN AGE ENCRYPTED FILE-----\n")], NOT_AGE],
  ["a.gz.age", [Buffer.from("age-encryption"), Buffer.from(".org/v2\n")], NOT_AGE],
  ["a.age", [ENCRYPTED.subarray(0, 40)], "it is corrupt or truncated (its age header is invalid)"],
  [
    "a.age",
    [ENCRYPTED.subarray(0, -1)],
    "it is corrupt or truncated (its encrypted content fails authentication)",
  ],
])("a damaged %s is reported with its cause (%#)", async (name, chunks, reason) => {
  await expect(buffer(decoded(name, chunks))).rejects.toMatchObject({
    message: `cannot read memory/${name}: ${reason}`,
  });
});

test("a header is given up after 4 MiB", async () => {
  const chunks = [VERSION_LINE, Buffer.alloc(4 << 20, "A"), Buffer.from("A")];
  await expect(buffer(decoded("a.age", chunks))).rejects.toThrow(
    "cannot read memory/a.age: it is corrupt (its age header has no end)",
  );
});

test("a file that cannot be decrypted is closed before its end", async () => {
  let [isClosed, linesRead] = [false, 0];
  const chunks = function* (): Generator<Uint8Array> {
    try {
      yield VERSION_LINE;
      for (; linesRead < 100; linesRead++) yield Buffer.from("no stanza\n");
    } finally {
      isClosed = true;
    }
  };
  await expect(buffer(decoded("a.age", chunks()))).rejects.toThrow("its age header is invalid");
  expect(isClosed).toBe(true);
  expect(linesRead).toBeLessThan(10);
});
