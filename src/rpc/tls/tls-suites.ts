// Translates etcd's flags for TLS versions and cipher suites from Go's names to those of OpenSSL.
//
// Go does not allow the TLS 1.3 suites to be configured. Their names are accepted, but all three stay
// enabled.

import type { SecureVersion } from "node:tls";

/** The values of --tls-min-version and --tls-max-version. "" means the lowest or highest supported. */
const VERSIONS: ReadonlyMap<string, SecureVersion | undefined> = new Map([
  ["", undefined],
  ["TLS1.2", "TLSv1.2"],
  ["TLS1.3", "TLSv1.3"],
]);

const TLS13 = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"] as const;

/** TLS 1.2 suites by their Go names, in order of preference. Undefined if OpenSSL has dropped the suite. */
const TLS12: ReadonlyMap<string, string | undefined> = new Map([
  ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"],
  ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"],
  ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384"],
  ["TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"],
  ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "ECDHE-ECDSA-AES128-SHA"],
  ["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "ECDHE-RSA-AES128-SHA"],
  ["TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA"],
  ["TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "ECDHE-RSA-AES256-SHA"],
  // The following are used only when configured.
  ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256"],
  ["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"],
  ["TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256"],
  ["TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384"],
  ["TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256"],
  ["TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"],
  ["TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"],
  ["TLS_RSA_WITH_3DES_EDE_CBC_SHA", undefined],
  ["TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", undefined],
  ["TLS_RSA_WITH_RC4_128_SHA", undefined],
  ["TLS_ECDHE_RSA_WITH_RC4_128_SHA", undefined],
  ["TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", undefined],
]);
const DEFAULT_COUNT = 10;

export interface SuiteOptions {
  readonly ciphers: string;
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
}

/** @param suites Go's names; empty for the default suites
 *  @throws Error with etcd's message if a name is unknown or the settings conflict */
export function suiteOptions(suites: readonly string[], min: string, max: string): SuiteOptions {
  const minVersion = versionOf(min) ?? "TLSv1.2";
  const maxVersion = versionOf(max) ?? "TLSv1.3";
  if (minVersion > maxVersion) throw new Error(`min version (${min}) is greater than max version (${max})`);
  if (suites.length > 0 && minVersion === "TLSv1.3") {
    throw new Error("cipher suites cannot be configured when only TLS1.3 is enabled");
  }
  const names = suites.length === 0 ? [...TLS12.keys()].slice(0, DEFAULT_COUNT) : suites;
  const ciphers = names.map(openSslName).filter((name) => name !== undefined);
  if (ciphers.length === 0 && maxVersion === "TLSv1.2") {
    throw new Error(`none of the cipher suites ${suites.join(", ")} can be used with TLS1.2 here`);
  }
  return { ciphers: [...TLS13, ...ciphers].join(":"), minVersion, maxVersion };
}

function versionOf(name: string): SecureVersion | undefined {
  if (VERSIONS.has(name)) return VERSIONS.get(name);
  throw new Error(`unexpected TLS version ${JSON.stringify(name)} (must be one of: TLS1.2, TLS1.3)`);
}

function openSslName(suite: string): string | undefined {
  if (TLS12.has(suite)) return TLS12.get(suite);
  // Go also accepts these two by a shorter name.
  if (suite.endsWith("_CHACHA20_POLY1305")) return openSslName(`${suite}_SHA256`);
  if ((TLS13 as readonly string[]).includes(suite)) return undefined;
  throw new Error(`unexpected TLS cipher suite ${JSON.stringify(suite)}`);
}
