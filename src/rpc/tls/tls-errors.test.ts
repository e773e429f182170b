// Tests the translation of Node's TLS errors. tls.slow.test.ts provokes the common ones with real handshakes.

import { expect, test } from "vitest";
import { certificateFault, explainTlsError, NOT_VERIFIED, rejectionText } from "./tls-errors.js";

const errorOf = (code: string | undefined, message = "text"): Error =>
  Object.assign(new Error(message), { code });

// biome-ignore format: a table, one case a line
test.each([
  ["DEPTH_ZERO_SELF_SIGNED_CERT", "unknown authority", `${NOT_VERIFIED}: certificate signed by unknown authority`, "unknown authority"],
  ["CERT_HAS_EXPIRED", undefined, `${NOT_VERIFIED}: certificate has expired or is not yet valid`, "has expired"],
  ["CERT_NOT_YET_VALID", undefined, `${NOT_VERIFIED}: certificate has expired or is not yet valid`, "is not valid yet"],
  ["ERR_TLS_CERT_LEGACY_NAME", "wrong name", "tls: failed to verify certificate: text", "common name alone"],
  ["INVALID_PURPOSE", undefined, `${NOT_VERIFIED}: certificate specifies an incompatible key usage`, "not be used for servers"],
  ["UNSPECIFIED", undefined, `${NOT_VERIFIED}: text`, "cannot be verified: text"],
  ["ERR_SSL_WRONG_VERSION_NUMBER", "not TLS", "tls: first record does not look like a TLS handshake", "does not speak TLS"],
  ["ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED", "certificate required", "remote error: tls: certificate required", "requires a client certificate"],
  ["ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE", "certificate required", "remote error: tls: bad certificate", "requires a client certificate"],
  ["ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", undefined, "remote error: tls: unknown certificate authority", "does not trust the CA"],
])("%s is explained", (code, kind, go, reason) => {
  expect(explainTlsError(errorOf(code))).toEqual({ kind, go, reason: expect.stringContaining(reason) });
});

test("a wrong name is explained with the names of the certificate", () => {
  const cert = { subjectaltname: "DNS:a.test, IP Address:10.0.0.1" };
  expect(
    explainTlsError(Object.assign(errorOf("ERR_TLS_CERT_ALTNAME_INVALID"), { host: "b.test", cert })),
  ).toEqual({
    kind: "wrong name",
    go: `${NOT_VERIFIED}: certificate is valid for a.test, 10.0.0.1, not b.test`,
    reason: "the server's certificate is valid for a.test, 10.0.0.1, not for b.test",
  });
});

test("another alert is quoted, and an error that is not about TLS gets no explanation", () => {
  const alert = errorOf(
    "ERR_SSL_TLSV1_ALERT_INTERNAL_ERROR",
    "SSL routines:tlsv1 alert internal error:file.c",
  );
  expect(explainTlsError(alert)?.go).toBe("remote error: tls: alert internal error");
  expect([explainTlsError(errorOf("ECONNRESET")), explainTlsError(undefined)]).toEqual([
    undefined,
    undefined,
  ]);
});

test("an alert without a name is quoted with its whole number", () => {
  expect(explainTlsError(errorOf("EPROTO", "SSL routines:reason(1121):file.c:SSL alert number 121"))).toEqual(
    {
      go: "remote error: tls: alert number 121",
      reason: "the server ended TLS: alert number 121",
    },
  );
});

test("the fault of a certificate is its code, or its text if the code says nothing", () => {
  const faults = ["CERT_HAS_EXPIRED", "UNSPECIFIED", undefined].map((code) =>
    certificateFault(errorOf(code)),
  );
  expect(faults).toEqual(["CERT_HAS_EXPIRED", "text", "text"]);
});

test.each([undefined, {}])("a wrong name is explained if the certificate is %j", (cert) => {
  const error = Object.assign(errorOf("ERR_TLS_CERT_ALTNAME_INVALID"), { host: "b.test", cert });
  expect(explainTlsError(error)?.reason).toBe(
    "the server's certificate is valid for no name, not for b.test",
  );
});

test("an alert that only begins like a bad certificate does not ask for a client certificate", () => {
  const code = "ERR_SSL_TLSV1_BAD_CERTIFICATE_STATUS_RESPONSE";
  expect(explainTlsError(errorOf(code, "SSL alert number 113"))?.kind).toBeUndefined();
});

test.each([
  ["sslv3 alert certificate expired", "remote error: tls: expired certificate"],
  ["sslv3 alert certificate unknown", "remote error: tls: unknown certificate"],
  ["sslv3 alert bad certificate", "remote error: tls: bad certificate"],
  ["bad key share", "tls: bad key share"],
])("a server logs OpenSSL's reason %j as %j", (reason, text) => {
  expect(rejectionText(new Error(`806C:error:0A000418:SSL routines:read:${reason}:record.c:1:`))).toBe(text);
});

test("a server logs an error that is not OpenSSL's as it is", () => {
  expect(rejectionText(new Error("read ECONNRESET"))).toBe("read ECONNRESET");
});
