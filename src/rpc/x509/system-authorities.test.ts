// Tests how the system's CAs are loaded, from the default files and from the variables that override them.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { afterEach, beforeEach, expect, test } from "vitest";
import { readAuthorities } from "./system-authorities.js";

const pem = (text: string): string => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----`;

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "authorities-"));
  mkdirSync(join(root, "certs"));
  writeFileSync(join(root, "bundle.pem"), `# two\n${pem("AA")}\n${pem("BB")}\n`);
  writeFileSync(join(root, "certs", "one.pem"), pem("BB"));
  writeFileSync(join(root, "certs", "two.pem"), pem("CC"));
  writeFileSync(join(root, "extra.pem"), pem("DD"));
});

afterEach(() => rmSync(root, { recursive: true, force: true }));

test("CAs are read from a file, a list of directories and NODE_EXTRA_CA_CERTS", () => {
  const file = { SSL_CERT_FILE: join(root, "bundle.pem") };
  expect(readAuthorities(file)).toEqual([pem("AA"), pem("BB")]);
  const both = { ...file, SSL_CERT_DIR: `${join(root, "none")}:${join(root, "certs")}` };
  expect(readAuthorities(both)).toEqual([pem("AA"), pem("BB"), pem("CC")]);
  expect(readAuthorities({ ...file, NODE_EXTRA_CA_CERTS: join(root, "extra.pem") })).toContain(pem("DD"));
});

test("without files there are no system CAs, and the extra ones are added to those of Node", () => {
  const none = { SSL_CERT_FILE: join(root, "none"), SSL_CERT_DIR: join(root, "none") };
  expect(readAuthorities(none)).toEqual([]);
  expect(readAuthorities({ ...none, NODE_EXTRA_CA_CERTS: join(root, "extra.pem") })).toEqual([
    ...new Set(rootCertificates),
    pem("DD"),
  ]);
});

test("the extra CAs are added to the system's alone, if it has any", () => {
  const env = { SSL_CERT_FILE: join(root, "bundle.pem"), NODE_EXTRA_CA_CERTS: join(root, "extra.pem") };
  expect(readAuthorities(env)).toEqual([pem("AA"), pem("BB"), pem("DD")]);
});
