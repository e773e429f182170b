// Tests how a CA file is read, and which names identify a server.

import { expect, test } from "vitest";
import { systemAuthorities } from "../x509/system-authorities.js";
import { issue, NameTag, names } from "../x509/testkit.js";
import { authoritiesIn, serverNameFault, trustOptions } from "./trust.js";

test("a CA file may have text between its certificates, and OpenSSL's older labels", () => {
  const [a, b] = [issue({ name: "a" }), issue({ name: "b" })];
  const file = `# first\n${a.cert}# second\n${String(b.cert).replaceAll("CERTIFICATE", "X509 CERTIFICATE")}`;
  expect(authoritiesIn(Buffer.from(file)).map(({ subject }) => subject)).toEqual(["CN=a", "CN=b"]);
});

test("a CA file without a certificate is rejected", () => {
  expect(() => authoritiesIn(Buffer.from("# empty"))).toThrow("tls: the CA file contains no certificate");
});

test.each([
  ["a.test", ["a.test"], undefined],
  ["common.test", ["a.test"], "ERR_TLS_CERT_ALTNAME_INVALID"],
  ["common.test", [], "ERR_TLS_CERT_LEGACY_NAME"],
  ["b.test", [], "ERR_TLS_CERT_ALTNAME_INVALID"],
])("the host %s, with the common name common.test and the names %j, has the fault %s", (host, dns, code) => {
  const extensions = dns.map((name) => names([[NameTag.Dns, name]]));
  const fault = serverNameFault(
    host,
    issue({ name: "common.test", extensions }).certificate.toLegacyObject(),
  );
  expect(fault).toEqual(code && expect.objectContaining({ code }));
});

test("every given CA is a trust anchor, and without any the system's are", () => {
  expect(trustOptions("given")).toEqual({ ca: "given", allowPartialTrustChain: true });
  expect(trustOptions(undefined).ca).toBe(systemAuthorities());
});
