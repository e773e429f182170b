// Reads a file that may be encrypted and compressed (encoding.ts), and explains why if that fails. Only tools
// decrypt backups, so that runs on the calling thread.

import { errorText } from "#base";
import { splitEncoding } from "./encoding.js";
import { gunzip } from "./gzip.js";
import type { Identities } from "./keys.js";
import { BackupFileError, type BackupStore, fileIn } from "./store.js";

export const AGE_MAGIC = "age-encryption.org/v1\n";

/** The library buffers the header, so a file in which it never ends must not be read whole. */
const HEADER_BYTES_MAX = 4 << 20;

/**
 * Streams the content of a file, decoded according to its suffix. The chunks belong to the caller, who must
 * read to the end before relying on them, because corruption may only be detected there.
 * @throws BackupFileError that names the file and the cause
 */
export function readDecoded(
  store: BackupStore,
  name: string,
  identities: Identities,
): AsyncIterable<Uint8Array> {
  const file = fileIn(store, name);
  const { suffix } = splitEncoding(name);
  const stored = store.read(name);
  const decrypted = suffix.endsWith(".age") ? decrypt(stored, file, identities) : stored;
  return suffix.startsWith(".gz") ? decompress(decrypted, file) : decrypted;
}

async function* decompress(
  chunks: AsyncIterable<Uint8Array>,
  file: string,
): AsyncGenerator<Uint8Array, void> {
  try {
    yield* gunzip(chunks);
  } catch (error) {
    if (error instanceof BackupFileError) throw error;
    throw new BackupFileError(file, `it is corrupt or truncated (gzip: ${errorText(error)})`, error);
  }
}

async function* decrypt(
  chunks: AsyncIterable<Uint8Array>,
  file: string,
  identities: Identities,
): AsyncGenerator<Uint8Array, void> {
  const { Decrypter } = await import("age-encryption");
  const decrypter = new Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity.reveal());
  let isInHeader = true;
  const source = checked(chunks, file, () => isInHeader);
  const ciphertext = new ReadableStream<Uint8Array>({
    async pull(controller): Promise<void> {
      const next = await source.next();
      if (next.done === true) controller.close();
      else controller.enqueue(next.value);
    },
  });
  try {
    const plaintext = await decrypter.decrypt(ciphertext);
    isInHeader = false;
    yield* plaintext;
  } catch (error) {
    if (error instanceof BackupFileError) throw error;
    throw new BackupFileError(file, decryptionProblem(errorText(error), isInHeader, identities));
  } finally {
    await source.return();
  }
}

/** Passes the ciphertext through, and rejects what is not an age file before the library buffers it. */
async function* checked(
  chunks: AsyncIterable<Uint8Array>,
  file: string,
  isInHeader: () => boolean,
): AsyncGenerator<Uint8Array, void> {
  let bytes = 0;
  for await (const chunk of chunks) {
    const expected = AGE_MAGIC.slice(bytes, bytes + chunk.length);
    if (Buffer.from(chunk.subarray(0, expected.length)).toString("latin1") !== expected)
      throw new BackupFileError(file, "it is corrupt, or not in the binary format of age (without --armor)");
    if (isInHeader() && bytes > HEADER_BYTES_MAX)
      throw new BackupFileError(file, "it is corrupt (its age header has no end)");
    bytes += chunk.length;
    yield chunk;
  }
}

/** The library's messages may quote the file's bytes, so they are not passed on. */
function decryptionProblem(message: string, isInHeader: boolean, identities: Identities): string {
  if (!isInHeader) return "it is corrupt or truncated (its encrypted content fails authentication)";
  if (!message.startsWith("no identity matched"))
    return "it is corrupt or truncated (its age header is invalid)";
  return identities.length === 0
    ? "it is encrypted: give the file with the private key as --identity FILE"
    : "no key given with --identity decrypts it: it was encrypted to another key, or its header is corrupt";
}
