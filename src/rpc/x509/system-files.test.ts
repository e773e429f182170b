// Tests what is read from the system's files below /etc: the hosts file, the resolver's configuration and the CAs.

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { dirname } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { readHostsFile } from "../dns/hosts-file.js";
import { resolverConfig } from "../dns/search-list.js";
import { SYSTEM_RESOLVER } from "./certificate-names.js";
import { readAuthorities, systemAuthorities } from "./system-authorities.js";

const pem = (text: string): string => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----`;

/** Makes these the only files below /etc, by path, until the test ends. */
function useSystemFiles(files: Readonly<Record<string, string>>): void {
  const { readFileSync, readdirSync } = fs;
  const read = vi.spyOn(fs, "readFileSync").mockImplementation(((path: string, encoding?: BufferEncoding) => {
    if (!String(path).startsWith("/etc/")) return readFileSync(path, { encoding });
    if (files[path] === undefined) throw Object.assign(new Error(`no file ${path}`), { code: "ENOENT" });
    return encoding ? files[path] : Buffer.from(files[path]);
  }) as typeof readFileSync);
  const list = vi.spyOn(fs, "readdirSync").mockImplementation(((path: string, options?: BufferEncoding) => {
    if (!String(path).startsWith("/etc/")) return readdirSync(path, options);
    const inside = Object.keys(files).filter((file) => dirname(file) === path);
    return inside.map((file) => file.slice(path.length + 1));
  }) as typeof readdirSync);
  syncBuiltinESMExports();
  onTestFinished(() => {
    read.mockRestore();
    list.mockRestore();
    syncBuiltinESMExports();
  });
}

test.each([
  [{ "/etc/hosts": "10.9.0.1 m1" }, "10.9.0.1 m1"],
  [{}, ""],
])("with the files %j, the hosts file is %j", (files, text) => {
  useSystemFiles(files);
  expect(readHostsFile()).toBe(text);
});

test.each([
  [{ "/etc/resolv.conf": "search x" }, "search x"],
  [{}, ""],
])("with the files %j, the resolver's configuration is %j", (files, text) => {
  useSystemFiles(files);
  expect(resolverConfig()).toBe(text);
});

test("the system's resolver asks DNS only about addresses that the hosts file does not list", async () => {
  // Text that is not an address makes Node's reverse lookup fail before it sends a query.
  useSystemFiles({ "/etc/hosts": "listed m1.test" });
  expect(await SYSTEM_RESOLVER.reverse("listed")).toEqual(["m1.test"]);
  await expect(SYSTEM_RESOLVER.reverse("unlisted")).rejects.toMatchObject({ code: "EINVAL" });
});

test.each([
  ["Debian", "/etc/ssl/certs/ca-certificates.crt"],
  ["Fedora", "/etc/pki/tls/certs/ca-bundle.crt"],
  ["openSUSE", "/etc/ssl/ca-bundle.pem"],
  ["OpenELEC", "/etc/pki/tls/cacert.pem"],
  ["CentOS", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"],
  ["Alpine", "/etc/ssl/cert.pem"],
])("the bundle of %s is found, and no other file is read", (_, path) => {
  useSystemFiles({ "/etc/ssl/certs/one.pem": pem("BB"), "/etc/ssl/cert.pem": pem("CC"), [path]: pem("AA") });
  expect(readAuthorities({})).toEqual([pem("AA")]);
});

test("without a bundle, the CAs come from the default directories", () => {
  useSystemFiles({ "/etc/ssl/certs/one.pem": pem("AA"), "/etc/pki/tls/certs/two.pem": pem("BB") });
  expect(readAuthorities({})).toEqual([pem("AA"), pem("BB")]);
});

test("the system's CAs are read from its files only once", () => {
  const [first, all] = [systemAuthorities(), readAuthorities(process.env)];
  expect(first?.length).toBe(all.length || undefined);
  useSystemFiles({});
  expect(systemAuthorities()).toBe(first);
});
