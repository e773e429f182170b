// etcdctl certificates with files as people save them. No command may lose content that it did not replace.

import { createPrivateKey } from "node:crypto";
import { chmodSync, renameSync, rmSync, statSync, symlinkSync } from "node:fs";
import { beforeEach, expect, test } from "vitest";
import { tidyPem } from "#base";
import { certificatesIn } from "#embed";
import { Authority } from "../client/certificates.js";
import {
  certificate,
  fail,
  isTrusted,
  path,
  succeed,
  text,
  useCertificateDirectory,
  warnings,
  write,
} from "./certificate-directory.js";

const DH_PARAMETERS = "-----BEGIN DH PARAMETERS-----\nMAYCARcCAQU=\n-----END DH PARAMETERS-----\n";

useCertificateDirectory();
beforeEach(async () => {
  await succeed("authority");
  await succeed("member", "m1", "10.0.0.1");
});

const crlf = (pem: string): string => pem.replaceAll("\n", "\r\n");
const modeOf = (file: string): number => statSync(path(file)).mode & 0o777;

type Layout = (cert: string, key: string) => string;

test.each<[string, Layout]>([
  ["the key after the certificate", (cert, key) => cert + key],
  ["the key first", (cert, key) => key + cert],
  ["DH parameters", (cert, key) => cert + key + DH_PARAMETERS],
  ["comments", (cert, key) => `Bag Attributes\n    friendlyName: b\xc3\xa4r\n${cert}\n# key\n${key}# end`],
  ["CRLF", (cert, key) => crlf(cert + key)],
  ["the root CA after it", (cert) => cert + text("ca.pem")],
  ["the root CA before it", (cert) => text("ca.pem") + cert],
  ["no final newline", (cert, key) => cert + key.trimEnd()],
])("renew changes only the certificate in a file with %s", async (_, layout) => {
  const [old, key] = [certificate("m1"), text("m1.key")];
  write("m1.pem", layout(old.toString(), key));
  chmodSync(path("m1.pem"), 0o640);
  await succeed("renew");
  const renewed = certificatesIn(text("m1.pem")).find((one) => !one.ca)!;
  expect(renewed.serialNumber).not.toBe(old.serialNumber);
  expect(text("m1.pem")).toBe(layout(renewed.toString(), key));
  expect(modeOf("m1.pem")).toBe(0o640);
});

test.each<[string, (pem: string) => string | Buffer]>([
  ["a byte order mark", (pem) => `\xef\xbb\xbf${pem}`],
  ["UTF-16", (pem) => Buffer.from(`\uFEFF${crlf(pem)}`, "utf16le")],
  ["indentation", (pem) => pem.replace(/^/gm, "    ")],
  ["everything on one line", (pem) => pem.replaceAll("\n", " ")],
  ["no newline between the blocks", (pem) => pem.replace("-----\n-----", "----------")],
])("renew keeps the key, and a rotation works, with files saved with %s", async (_, save) => {
  const key = createPrivateKey(text("m1.key"));
  write("m1.pem", save(text("m1.pem") + text("m1.key")));
  for (const file of ["ca.pem", "authority.pem", "authority.key"]) write(file, save(text(file)));
  for (const step of [["renew"], ["authority", "--next"], ["renew"], ["authority", "--finish"]])
    await succeed(...step);
  expect(createPrivateKey(tidyPem(Buffer.from(text("m1.pem")))).equals(key)).toBe(true);
  expect([certificate("m1").checkPrivateKey(key), isTrusted("m1")]).toEqual([true, true]);
  expect(text("ca.pem").trim().replaceAll("\r", "")).toBe(text("authority.pem").trim());
});

test.each<[string, Layout, string]>([
  ["a truncated key", (cert, key) => cert + key.slice(0, 80), "incomplete PEM block"],
  ["a corrupt certificate", (cert) => cert + cert.replace(/\n.{8}/, "\n"), "cannot be parsed"],
  ["two certificates", (cert) => cert + text("m1.peer.pem"), "2 certificates"],
  ["two keys", (cert, key) => cert + key + text("m1.peer.key"), "2 private keys"],
  ["trust settings", (cert) => cert.replaceAll("CERTIFICATE", "TRUSTED CERTIFICATE"), "trust settings"],
])("nothing is written if a file has %s", async (_, layout, cause) => {
  write("m1.pem", layout(text("m1.pem"), text("m1.key")));
  expect(await fail("renew")).toContain(cause);
  expect(await fail("member", "m1", "10.0.0.1", "--overwrite")).toContain(cause);
});

test("renew reports a file that it cannot read, and skips copies of the CA", async () => {
  write("der.pem", certificate("m1").raw);
  write("ca1.pem", text("ca.pem"));
  expect(await warnings("renew")).toMatch(/^Warning: skipped \S+der.pem: it is in DER[^\n]*\n$/);
  expect(await fail("renew", "der")).toContain("it is in DER");
  expect(await fail("client", "der", "--overwrite")).toContain("it is in DER");
  expect(await fail("client", "ca1", "--overwrite")).toContain("it contains a CA certificate");
});

test.each(["a copy", "a link"])(
  "--overwrite replaces the key in a combined file, with %s as .key",
  async (kind) => {
    write("m1.pem", text("m1.pem") + text("m1.key") + DH_PARAMETERS);
    if (kind === "a link") {
      rmSync(path("m1.key"));
      symlinkSync("m1.pem", path("m1.key"));
    }
    await succeed("member", "m1", "10.0.0.2", "--overwrite");
    for (const file of ["m1.pem", "m1.key"]) {
      expect(certificate("m1").checkPrivateKey(createPrivateKey(text(file)))).toBe(true);
      expect(modeOf(file) & 0o007).toBe(0);
    }
    expect([certificate("m1").checkIP("10.0.0.2"), text("m1.pem").endsWith(DH_PARAMETERS)]).toEqual([
      "10.0.0.2",
      true,
    ]);
  },
);

test("a rotation keeps other CAs and comments in ca.pem", async () => {
  const others = `# Partner CA\n${text("ca.peer.pem")}${DH_PARAMETERS}`;
  write("ca.pem", others + text("ca.pem"));
  await succeed("authority", "--next");
  await succeed("renew", "m1");
  await succeed("authority", "--finish");
  expect(text("ca.pem")).toBe(others + text("authority.pem"));
});

test("a CA with its key in the same file signs, and a rotation does not expose the key", async () => {
  const combined = text("authority.pem") + text("authority.key");
  write("authority.pem", combined);
  rmSync(path("authority.key"));
  await succeed("client", "root");
  await succeed("authority", "--next");
  expect([text("authority-old.pem"), modeOf("authority-old.pem")]).toEqual([combined, 0o600]);
  expect(text("ca.pem") + text("root.pem")).not.toContain("PRIVATE KEY");
});

test("a rotation does not write through a link to a CA's key", async () => {
  const key = text("authority.key");
  renameSync(path("authority.key"), path("company.key"));
  symlinkSync("company.key", path("authority.key"));
  for (const step of [["authority", "--next"], ["renew"], ["authority", "--finish"]]) await succeed(...step);
  expect(text("company.key")).toBe(key);
});

test("a rotation does not start if ca.pem is a link to authority.pem", async () => {
  rmSync(path("ca.pem"));
  symlinkSync("authority.pem", path("ca.pem"));
  expect(await fail("authority", "--next")).toContain("are the same file");
});

test("a CA's key is never overwritten or deleted while it is the only one", async () => {
  write("authority-old.key", text("m1.key"));
  expect(await fail("authority", "--next")).toContain("authority-old.key already exists");

  // This is what a crash leaves if --next has replaced the key, but not yet the certificate.
  write("authority-old.key", text("authority.key"));
  write("authority-old.pem", text("authority.pem"));
  write("authority.key", text("m1.key"));
  expect(await fail("authority", "--finish")).toContain("is not the private key of the CA");

  for (const file of ["ca.pem", "authority.pem"]) rmSync(path(file));
  expect(await fail("authority")).toContain("authority.key already exists");
});

test.each([
  ["crl.pem", "pem"],
  ["crl.der", "raw"],
] as const)(
  "a certificate that %s revokes is not renewed, and does not hold up a rotation",
  async (file, format) => {
    await succeed("client", "revoked");
    await succeed("client", "valid");
    const [revoked, valid] = [text("revoked.pem"), text("valid.pem")];
    // Like the members, the command compares only serial numbers.
    const list = await (await Authority.create()).revocationList([{ cert: revoked, key: "" }], format);
    write(file, list.subarray(0, 60));
    expect(await fail("renew")).toContain("cannot tell which certificates");
    write(file, list);
    expect(await fail("renew", "valid", "revoked")).toContain(`${file} revokes it`);
    await succeed("authority", "--next");
    expect(await warnings("renew")).toContain("revoked.pem is not renewed");
    expect([text("revoked.pem") === revoked, text("valid.pem") === valid]).toEqual([true, false]);
    await succeed("authority", "--finish");
  },
);
