// What happens on a Node that has changed the internals in node-internals.ts. The tests patch them in this
// one.

import { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { afterEach, expect, test, vi } from "vitest";
import { SILENT } from "#base";
import { Authority, serverRules } from "../../../test/e2e/client/certificates.js";
import { checkTlsInternals } from "./internals-check.js";
import { handshakeInMemory } from "./memory-handshake.js";
import { TlsRules } from "./tls.js";

afterEach(() => vi.restoreAllMocks());

function handlePrototype(): { verifyError(): unknown } {
  const socket = new TLSSocket(new Socket());
  const prototype = Object.getPrototypeOf((socket as unknown as { _handle: object })._handle);
  socket.destroy();
  return prototype;
}

async function warningsOfCheck(): Promise<string[]> {
  const warnings: string[] = [];
  await checkTlsInternals(
    Object.assign(Object.create(SILENT), { warn: (text: string) => warnings.push(text) }),
  );
  return warnings;
}

test("the Node that runs the tests passes without a warning", async () => {
  expect(await warningsOfCheck()).toEqual([]);
});

test.each([
  ["always reports success", null, "an untrusted certificate was accepted"],
  ["reports nothing", undefined, "does not report whether the certificate was verified"],
  ["reports a number", 0, "does not report whether the certificate was verified"],
])("the check fails if verifyError %s", async (_, verdict, cause) => {
  vi.spyOn(handlePrototype(), "verifyError").mockReturnValue(verdict);
  await expect(checkTlsInternals(SILENT)).rejects.toThrow(cause);
});

test("the check fails if setKeyCert no longer changes the trusted CAs", async () => {
  vi.spyOn(TLSSocket.prototype, "setKeyCert").mockReturnValue();
  await expect(checkTlsInternals(SILENT)).rejects.toThrow("a trusted certificate was rejected");
});

test("the check only warns if a client no longer consults the replaced verifyError", async () => {
  const prototype = handlePrototype();
  const original = Object.getOwnPropertyDescriptor(prototype, "verifyError")!;
  Object.defineProperty(prototype, "verifyError", { get: () => original.value, set: () => {} });
  try {
    const warn = vi.fn();
    await checkTlsInternals(Object.assign(Object.create(SILENT), { warn }));
    expect(warn.mock.calls).toEqual([
      [
        "this version of Node verifies server certificates by OpenSSL's rules only",
        { node: process.version, effect: "a few certificate chains that Go etcd accepts are rejected" },
      ],
    ]);
  } finally {
    Object.defineProperty(prototype, "verifyError", original);
  }
});

test("without the check, a handshake that has no verdict is rejected too", async () => {
  const authority = await Authority.create();
  const server = serverRules({ ...(await authority.issue({})), ca: authority.cert });
  const client = { ...server.clientOptions, rejectUnauthorized: false };
  expect(await handshakeInMemory(server, client)).toBeUndefined();
  vi.spyOn(handlePrototype(), "verifyError").mockReturnValue(undefined);
  expect(await handshakeInMemory(server, client)).toContain("the certificate cannot be checked");
});

test("a client without a certificate is rejected even if OpenSSL lets the handshake finish", async () => {
  const socket = { getPeerX509Certificate: () => undefined } as TLSSocket;
  expect(new TlsRules({ clientCertAuth: true }).check(socket)).toBe(
    "tls: client didn't provide a certificate",
  );
  expect(new TlsRules({}).check(socket)).toBeUndefined();
});
