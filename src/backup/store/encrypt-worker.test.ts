// Tests the protocol of the thread that encrypts backups. Its source runs on this thread, with a fake port.

import { EventEmitter, once } from "node:events";
import { createRequire, syncBuiltinESMExports } from "node:module";
import { Decrypter, generateIdentity, identityToRecipient } from "age-encryption";
import { expect, test } from "vitest";
import type { EncryptRequest } from "./encrypt.js";

const port = Object.assign(new EventEmitter(), {
  postMessage: (response: object): void => void port.emit("response", response),
});

const threads: { parentPort: unknown } = createRequire(import.meta.url)("node:worker_threads");
const { parentPort } = threads;
try {
  threads.parentPort = port;
  syncBuiltinESMExports();
  await import("./encrypt-worker.js");
} finally {
  threads.parentPort = parentPort;
  syncBuiltinESMExports();
}

const identities = [await generateIdentity(), await generateIdentity()];
const recipients = await Promise.all(identities.map((identity) => identityToRecipient(identity)));

async function request(kind: string, body: EncryptRequest): Promise<Uint8Array[]> {
  port.emit("message", { id: 1, kind, body });
  const [{ value, failure }] = await once(port, "response");
  if (failure !== undefined) throw new Error(failure.message);
  return value;
}

test.each([0, 1])("the responses for a stream form a file that recipient %i can decrypt", async (i) => {
  const file = [
    ...(await request("start", { stream: 1, recipients })),
    ...(await request("write", { stream: 1, chunk: Buffer.from("con") })),
    ...(await request("write", { stream: 1, chunk: Buffer.from("tent") })),
    ...(await request("end", { stream: 1 })),
  ];
  await request("cancel", { stream: 1 });
  const decrypter = new Decrypter();
  decrypter.addIdentity(identities[i]);
  expect(await decrypter.decrypt(Buffer.concat(file), "text")).toBe("content");
});

test("a stream without recipients is refused, and can still be canceled", async () => {
  await expect(request("start", { stream: 2 })).rejects.toThrow(
    "a file without recipients could never be decrypted",
  );
  expect(await request("cancel", { stream: 2 })).toEqual([]);
});

test("a canceled stream is forgotten", async () => {
  await request("start", { stream: 3, recipients });
  expect(await request("cancel", { stream: 3 })).toEqual([]);
  await expect(request("end", { stream: 3 })).rejects.toThrow("a stream is started before it is used");
});
