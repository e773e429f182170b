// Tests the translation of etcd's flags for TLS versions and cipher suites.

import { expect, test } from "vitest";
import { suiteOptions } from "./tls-suites.js";

const TLS13 = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];

/** Returns the suites for TLS 1.2, which follow those for TLS 1.3. */
function tls12Of(suites: string[], max = ""): string[] {
  const ciphers = suiteOptions(suites, "", max).ciphers.split(":");
  expect(ciphers.slice(0, 3)).toEqual(TLS13);
  return ciphers.slice(3);
}

test.each([
  ["", "", "TLSv1.2", "TLSv1.3"],
  ["TLS1.3", "", "TLSv1.3", "TLSv1.3"],
  ["TLS1.2", "TLS1.2", "TLSv1.2", "TLSv1.2"],
])("the versions %j to %j are %s to %s", (min, max, minVersion, maxVersion) => {
  expect(suiteOptions([], min, max)).toMatchObject({ minVersion, maxVersion });
});

test("the default suites have forward secrecy, and those with authenticated encryption come first", () => {
  const ciphers = ["AES128-GCM-SHA256", "AES256-GCM-SHA384", "CHACHA20-POLY1305", "AES128-SHA", "AES256-SHA"];
  expect(tls12Of([])).toEqual(ciphers.flatMap((cipher) => [`ECDHE-ECDSA-${cipher}`, `ECDHE-RSA-${cipher}`]));
});

test.each([
  ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256"],
  ["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"],
  ["TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256"],
  ["TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384"],
  ["TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256"],
  ["TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"],
  ["TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"],
])("Go's %s is OpenSSL's %s", (go, openSsl) => {
  expect(tls12Of([go], "TLS1.2")).toEqual([openSsl]);
});

test("the suites of TLS 1.3 and those that OpenSSL has dropped are accepted, but cannot serve TLS 1.2", () => {
  const suites = [
    "TLS_AES_128_GCM_SHA256",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_RSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
  ];
  expect(tls12Of(suites)).toEqual([]);
  expect(() => tls12Of(suites.slice(0, 2), "TLS1.2")).toThrow(
    "none of the cipher suites TLS_AES_128_GCM_SHA256, TLS_RSA_WITH_3DES_EDE_CBC_SHA can be used with TLS1.2 here",
  );
});

test("each default suite can be configured by its name in Go", () => {
  const ciphers = [
    "AES_128_GCM_SHA256",
    "AES_256_GCM_SHA384",
    "CHACHA20_POLY1305_SHA256",
    "AES_128_CBC_SHA",
    "AES_256_CBC_SHA",
  ];
  const suites = ciphers.flatMap((one) => [`TLS_ECDHE_ECDSA_WITH_${one}`, `TLS_ECDHE_RSA_WITH_${one}`]);
  expect(tls12Of(suites)).toEqual(tls12Of([]));
});
