// The entry point of the worker thread that encrypts backups (encrypt.ts). Each response carries the
// ciphertext that is ready, so the thread holds about one chunk per stream.

import type { WritableStreamDefaultWriter } from "node:stream/web";
import { parentPort } from "node:worker_threads";
import { Encrypter } from "age-encryption";
import { assert } from "#base";
import { serveRequests } from "#storage";
import type { EncryptRequest } from "./encrypt.js";

interface Encryption {
  readonly input: WritableStreamDefaultWriter<Uint8Array>;
  readonly output: Uint8Array[];
  /** Resolves when the last ciphertext is in `output`. */
  readonly finished: Promise<void>;
}

const streams = new Map<number, Encryption>();

async function start(recipients: readonly string[]): Promise<Encryption> {
  assert(recipients.length > 0, "a file without recipients could never be decrypted");
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const ciphertext = await encrypter.encrypt(readable);
  const output: Uint8Array[] = [];
  const finished = ciphertext.pipeTo(new WritableStream({ write: (chunk) => void output.push(chunk) }));
  finished.catch(() => {}); // "end" reports a failure, and after "cancel" it does not matter.
  return { input: writable.getWriter(), output, finished };
}

async function handle(
  kind: string,
  { stream, recipients = [], chunk }: EncryptRequest,
): Promise<Uint8Array[]> {
  if (kind === "start") streams.set(stream, await start(recipients));
  const encryption = streams.get(stream);
  if (kind === "cancel") {
    streams.delete(stream);
    await encryption?.input.abort();
    return [];
  }
  assert(encryption !== undefined, "a stream is started before it is used");
  if (chunk !== undefined) await encryption.input.write(chunk);
  if (kind === "end") await Promise.all([encryption.input.close(), encryption.finished]);
  return encryption.output.splice(0);
}

assert(parentPort !== null, "backups are encrypted in a worker thread");
serveRequests(parentPort, (kind, body) => handle(kind, body as EncryptRequest));
