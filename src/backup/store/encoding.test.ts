// Tests compression, encryption and key files. test/compatibility/interop/backup-encodings.slow.test.ts compares
// them with the programs age and gzip.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { generateHybridIdentity, identityToRecipient } from "age-encryption";
import { afterAll, describe, expect, test } from "vitest";
import { Secret, SeededRandom } from "#base";
import { seeds } from "#testing";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { encodingOf, loadIdentities, readDecoded } from "./index.js";
import { loadRecipients } from "./keys.js";

// These keys were generated for this test.
const PRIVATE = "AGE-SECRET-KEY-1AW5GJAQD5GDGUXK307XENYRLCR22VSDRXX08E003ZSD8NFVYPEAQ03YZ5T";
const PUBLIC = "age1f749nzd29c6x8hvh44a8tvj7a8uqw8x7cescrnt45m39yegrwe2sdxzudn";
const OTHER_PRIVATE = "AGE-SECRET-KEY-1UVMNCHAGU3SFMP5PMH0Q5YNNQE6N6R4WAKNAK8LJU50G7FALEQ7QEWSXVC";
const KEYGEN_OUTPUT = `# created: 2026-01-01T00:00:00Z\n# public key: ${PUBLIC}\n${PRIVATE}\n`;
const KEYS = [new Secret(OTHER_PRIVATE), new Secret(PRIVATE)];

const root = mkdtempSync(join(tmpdir(), "etcd-keys-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function fileWith(content: string | Buffer): string {
  writeFileSync(join(root, "keys"), content);
  return join(root, "keys");
}

function randomBytes(seed: number, length: number): Buffer {
  const random = new SeededRandom(seed);
  return Buffer.alloc(length).map(() => random.below(16)) as Buffer;
}

describe.each([
  [".gz", { backupCompression: "gzip" as const }],
  [".age", { backupRecipients: [PUBLIC] }],
  [".gz.age", { backupCompression: "gzip" as const, backupRecipients: [PUBLIC] }],
])("%s", (suffix, settings) => {
  const encoding = encodingOf(settings);
  const name = `file${suffix}`;

  test("streams of any length round-trip at the same time, although their producers reuse memory", async () => {
    expect(encoding.suffix).toBe(suffix);
    const roundTrip = async (length: number): Promise<void> => {
      const [store, content, memory] = [new MemoryStore(), randomBytes(length, length), Buffer.alloc(50_000)];
      const chunks = function* (): Generator<Uint8Array> {
        for (let at = 0; at < length; at += memory.length)
          yield memory.subarray(0, content.copy(memory, 0, at));
      };
      await store.write(name, encoding.encode(chunks()));
      expect((await buffer(readDecoded(store, name, KEYS))).equals(content), `${length} bytes`).toBe(true);
    };
    await Promise.all([0, 1, 65_536, 600_000].map(roundTrip));
  });

  test("a corrupt or truncated file and a broken connection are errors that name the file", async () => {
    const store = new MemoryStore();
    await store.write(name, encoding.encode([randomBytes(1, 70_000)]));
    const file = store.files.get(name)!;
    for (const seed of seeds(0, 24)) {
      const random = new SeededRandom(seed);
      // The gzip format does not protect the time and the system in the first 10 bytes.
      const at = 10 + random.below(seed % 4 < 2 ? 200 : file.length - 20);
      const changed = Buffer.from(file);
      changed[at] ^= 1 << random.below(8);
      const truncated = file.subarray(0, [0, 1, file.length - 1][seed / 2] ?? at);
      store.files.set(name, seed % 2 === 0 ? truncated : changed);
      await expect(buffer(readDecoded(store, name, KEYS)), `seed ${seed}`).rejects.toThrow(
        /^cannot read memory\/file[.a-z]+: .*corrupt/,
      );
    }
    store.files.set(name, file);
    store.faultOf = () => "lose-response";
    await expect(buffer(readDecoded(store, name, KEYS))).rejects.toThrow(`${name}: the connection was reset`);
  });

  test("an error of the source is passed on, and an endless source is read only as needed", async () => {
    const failing = function* (): Generator<Uint8Array> {
      yield Buffer.alloc(10);
      throw new Error("the member is stopping");
    };
    await expect(buffer(encoding.encode(failing()))).rejects.toThrow("the member is stopping");
    const chunk = randomBytes(1, 65_536);
    let [bytes, isClosed] = [0, false];
    const endless = function* (): Generator<Uint8Array> {
      try {
        for (; ; bytes += chunk.length) yield chunk;
      } finally {
        isClosed = true;
      }
    };
    for await (const { length } of encoding.encode(endless())) if (length > 1000) break;
    expect([isClosed, bytes < 8_000_000]).toEqual([true, true]);
  });
});

test("a missing key and a wrong key are told apart", async () => {
  const store = new MemoryStore();
  await store.write("a.age", encodingOf({ backupRecipients: [PUBLIC] }).encode([Buffer.from("secret")]));
  await expect(buffer(readDecoded(store, "a.age", []))).rejects.toThrow(
    "memory/a.age: it is encrypted: give",
  );
  await expect(buffer(readDecoded(store, "a.age", [KEYS[0]]))).rejects.toThrow("encrypted to another key");
});

test("post-quantum keys are accepted", async () => {
  const identity = await generateHybridIdentity();
  const recipient = await identityToRecipient(identity);
  expect(loadRecipients([recipient], "")).toEqual([recipient]);
  expect(await loadIdentities([fileWith(identity)])).toHaveLength(1);
});

test.each<[string, (text: string) => string | Buffer]>([
  ["as it is", (text) => text],
  ["with CRLF and a BOM", (text) => `\ufeff${text.replaceAll("\n", "\r\n")}`],
  ["in UTF-16", (text) => Buffer.from(`\ufeff${text}`, "utf16le")],
  ["indented, without a final newline", (text) => text.replace(/^/gm, "  ").trimEnd()],
  ["quoted, with a comment", (text) => text.replace(/^age.*/gim, '"$&" # ours')],
  ["with the stderr of age-keygen", (text) => `Public key: ${PUBLIC}\n${text}`],
])("a key file works %s", async (_, save) => {
  expect(loadRecipients([], fileWith(save(`# the team\n\n${PUBLIC}\n`)))).toEqual([PUBLIC]);
  const identities = await loadIdentities([fileWith(save(KEYGEN_OUTPUT))]);
  expect(identities.map((key) => key.reveal())).toEqual([PRIVATE]);
});

const mistyped = (key: string): string =>
  key.slice(0, 30) + key.slice(31, 32) + key.slice(30, 31) + key.slice(32);

test.each<[string, () => unknown]>([
  ["entry 2 of --backup-recipients contains a private key", () => loadRecipients([PUBLIC, PRIVATE], "")],
  ["keys contains a private key", () => loadRecipients([], fileWith(KEYGEN_OUTPUT))],
  ["--backup-recipients-file is a private key", () => loadRecipients([], PRIVATE)],
  ["keys contains no public key", () => loadRecipients([], fileWith(`# ${PUBLIC}\n`))],
  ["keys is a mistyped", () => loadRecipients([], fileWith(mistyped(PUBLIC)))],
  ["is not an age public key", () => loadRecipients([PRIVATE.slice(15)], "")],
  ["is an SSH key", () => loadRecipients(["ssh-ed25519 AAAA me"], "")],
  ["no such file or directory", () => loadRecipients([], join(root, "missing"))],
  ["not the key itself", () => loadIdentities([PRIVATE])],
  ["keys contains no private key", () => loadIdentities([fileWith(PUBLIC)])],
  ["keys is a mistyped", () => loadIdentities([fileWith(mistyped(PRIVATE))])],
  ["keys is itself encrypted", () => loadIdentities([fileWith("age-encryption.org/v1\n-> scrypt")])],
  ["is a directory", () => loadIdentities([root])],
])("a bad key is rejected without being quoted: %s", async (reason, load) => {
  const message = await (async () => load())().catch((error: Error) => error.message);
  expect(message).toContain(reason);
  expect(String(message).toUpperCase()).not.toContain(PRIVATE.slice(-20));
});

test.each([
  [{}, ""],
  [{ backupCompression: "gzip" as const }, ".gz"],
  [{ backupRecipients: [PUBLIC] }, ".age"],
])("the settings %j give files the suffix %j", (settings, suffix) => {
  expect(encodingOf(settings).suffix).toBe(suffix);
});

test("an unknown compression is rejected", () => {
  expect(() => encodingOf({ backupCompression: "zstd" as "gzip" })).toThrow(
    '--backup-compression must be none or gzip, not "zstd"',
  );
});

test("compression uses the fastest level, which the XFL byte of RFC 1952 shows", async () => {
  const file = await buffer(encodingOf({ backupCompression: "gzip" }).encode([Buffer.from("content")]));
  expect(file[8]).toBe(4);
});

const MISTYPED = "is a mistyped or incomplete public key: copy it again";

test.each([
  [
    "a plugin's key",
    `age1yubikey1${"q".repeat(59)}`,
    'is the key of an age plugin, which is not supported: create a key with "age-keygen"',
  ],
  ["a key of the usual length with a stray 1", `age1yubikey1${"q".repeat(50)}`, MISTYPED],
  ["a key that is too long", `${PUBLIC}q`, MISTYPED],
  ["a truncated post-quantum key", `age1pq1${"q".repeat(100)}`, MISTYPED],
  [
    "a key with text before it",
    `key=age1yubikey1${"q".repeat(59)}`,
    "is not an age public key, which starts with age1; a file of keys belongs in --backup-recipients-file",
  ],
])("%s is reported with its place and its problem", (_, key, problem) => {
  expect(() => loadRecipients([PUBLIC, key], "")).toThrow(`entry 2 of --backup-recipients ${problem}`);
  const file = fileWith(`# the team\n${key}\n`);
  expect(() => loadRecipients([], file)).toThrow(`line 2 of --backup-recipients-file ${file} ${problem}`);
});

test("only a public key in place of the file of recipients gets a hint to the other flag", () => {
  expect(() => loadRecipients([], PUBLIC)).toThrow(/directory; give a key itself to --backup-recipients$/);
  expect(() => loadRecipients([], join(root, "missing"))).toThrow(/no such file or directory$/);
});

test("an identity file may contain the messages of age-keygen, and comments that mention age", async () => {
  const messages = `age-keygen: warning: the file is readable\n  Public key: ${PUBLIC}\n`;
  const file = fileWith(`${messages}# see age-encryption.org/v1\n${PRIVATE}\n`);
  expect(await loadIdentities([file])).toHaveLength(1);
});

test.each(["ssh-ed25519 AAAA", `${PRIVATE} Public key:`, `${PRIVATE} age-keygen: warning: late`])(
  "any other text in an identity file is rejected (%#)",
  async (line) => {
    const file = fileWith(line);
    await expect(loadIdentities([file])).rejects.toThrow(
      `line 1 of the identity file ${file} is not an age private key (AGE-SECRET-KEY-1...); SSH keys and plugins are not supported`,
    );
  },
);

test("the error for an unreadable identity file has the system's error as its cause", async () => {
  await expect(loadIdentities([join(root, "missing")])).rejects.toMatchObject({ cause: { code: "ENOENT" } });
});
