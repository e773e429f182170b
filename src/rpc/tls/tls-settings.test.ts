// Tests what TLS rules make of their settings without a handshake: which file they blame for an error, which
// options they give to Node, and when they check a client's address.

import type { TLSSocket } from "node:tls";
import { expect, test } from "vitest";
import { issue, issueCa, NameTag, names } from "../x509/testkit.js";
import { TlsRules, type TlsSettings } from "./tls.js";

const root = issueCa("root");
const { cert, key, certificate } = issue({ issuer: root, extensions: [names([[NameTag.Ip, "\n\0\0\x01"]])] });
const GARBAGE = Buffer.from("garbage");
const MISMATCH = "tls: private key does not match public key";

const rules = (settings: TlsSettings = {}) => new TlsRules({ cert, key, ca: root.cert, ...settings });
const socketFrom = (remoteAddress?: string) =>
  ({ remoteAddress, getPeerX509Certificate: () => certificate }) as TLSSocket;

test.each<[string, TlsSettings, string]>([
  ["cert", { key: root.key }, MISMATCH],
  ["cert", { clientKey: root.key }, MISMATCH],
  ["clientCert", { clientCert: root.cert }, MISMATCH],
  ["ca", { ca: GARBAGE }, "tls: the CA file contains no certificate"],
  ["crl", { crl: GARBAGE }, "x509: malformed crl: not a certificate revocation list in PEM or DER"],
])("an error in the setting %s names it, and keeps its cause (case %#)", (file, settings, message) => {
  const cause = expect.objectContaining({
    message,
    ...(message === MISMATCH && { cause: expect.any(Error) }),
  });
  expect(() => rules(settings)).toThrow(expect.objectContaining({ file, message, cause }));
});

test("the error for both kinds of allowed names lists them", () => {
  expect(() => rules({ allowedCn: ["a"], allowedHostnames: ["b"] })).toThrow(
    'AllowedCN and AllowedHostname are mutually exclusive (cn=["a"], hostname=["b"])',
  );
});

test.each([undefined, root.cert])("Node's server requires a certificate only if there is a CA (%#)", (ca) => {
  const isRequired = ca !== undefined;
  const { options } = rules({ ca, selfSigned: true });
  expect(options).toMatchObject({ cert, key, ca, requestCert: isRequired, rejectUnauthorized: isRequired });
});

test("outgoing connections review a server by Go's rules only if they verify it against a CA file", () => {
  const reviews = [{}, { ca: undefined }, { selfSigned: true }].map((settings) =>
    rules(settings)
      .clientOptions.authorities?.()
      .map(({ subject }) => subject),
  );
  expect(reviews).toEqual([["CN=root"], undefined, undefined]);
});

test.each([
  [true, "10.0.0.2", "x509: certificate is valid for 10.0.0.1, not 10.0.0.2"],
  [true, undefined, undefined],
  [false, "10.0.0.2", undefined],
])("with checkAddress %s, a client for 10.0.0.1 at %s gets %j", async (checkAddress, address, error) => {
  expect(await rules({ checkAddress }).check(socketFrom(address))).toBe(error);
});

test("a fault that Go has no wording for is quoted", () => {
  expect(rules().check(socketFrom(), "path length constraint exceeded")).toBe(
    "tls: failed to verify certificate: x509: path length constraint exceeded",
  );
});

test("a port accepts no clients of another without its own certificate, or through a CA's namesake", () => {
  const other = rules({ ca: issueCa("middle", { issuer: root }).cert });
  const ports = [
    { ca: root.cert },
    { ca: root.cert, cert: undefined, key: undefined },
    { ca: issueCa("root").cert },
  ];
  expect(ports.map((settings) => rules(settings).acceptsClientsOf(other))).toEqual([true, false, false]);
});
