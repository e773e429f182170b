// Tests the reloading of certificate files that are renewed in steps, truncated, or briefly missing.

import { X509Certificate } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { ConfigError, defaultConfig, type TransportSecurity } from "#config";
import { Etcd } from "#embed";
import { ZapShapedLogger } from "#observability";
import { Authority, type Identity } from "../../test/e2e/client/certificates.js";
import { Certificates, readPem } from "./certificates.js";

const DAY_MS = 86_400_000;

let authority: Authority;
let old: Identity;
let renewed: Identity;
let root: string;
let lines: string[];
let certificates: Certificates;
let security: TransportSecurity;

beforeAll(async () => {
  authority = await Authority.create();
  old = await authority.issue({ days: 40 });
  renewed = await authority.issue({ days: 50 });
});

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "Date"] });
  root = mkdtempSync(join(tmpdir(), "etcd-certificates-"));
  lines = [];
  write({
    cert: old.cert,
    key: old.key,
    "client-cert": old.cert,
    "client-key": old.key,
    ca: authority.cert,
    crl: (await authority.revocationList([])).toString(),
  });
  const output = { write: (line: string) => void lines.push(String(JSON.parse(line).msg)) };
  security = {
    ...defaultConfig().clientTls,
    certFile: join(root, "cert"),
    keyFile: join(root, "key"),
    clientCertFile: join(root, "client-cert"),
    clientKeyFile: join(root, "client-key"),
    trustedCaFile: join(root, "ca"),
    crlFile: join(root, "crl"),
  };
  certificates = new Certificates(security, {}, new ZapShapedLogger("info", "json", output));
});

afterEach(() => {
  certificates.close();
  vi.useRealTimers();
  rmSync(root, { recursive: true, force: true });
});

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
}

test.each<[string, (text: string) => string | Buffer]>([
  ["in UTF-16", (text) => Buffer.concat([Buffer.from([0xff, 0xfe]), Buffer.from(text, "utf16le")])],
  ["with a UTF-8 byte order mark", (text) => `\ufeff${text}`],
  ["in one line", (text) => text.replaceAll("\n", " ")],
  ["indented, with lines of Windows", (text) => text.replace(/^/gm, "  ").replaceAll("\n", "\r\n")],
])("certificate files that were saved %s are reloaded", async (_, saved) => {
  const crl = (await authority.revocationList([])).toString();
  for (const [name, text] of Object.entries({ ...renewed, ca: authority.cert, crl }))
    writeFileSync(join(root, name), saved(text));
  vi.advanceTimersByTime(1000);
  expect(lines).toEqual(["read changed certificates"]);
});

const FAILED = "failed to read changed certificates; the old ones stay in use";

test.each<[string, () => Record<string, string>]>([
  ["a new key, an old certificate", () => ({ key: renewed.key })],
  ["a truncated certificate", () => ({ cert: old.cert.slice(0, 100) })],
  ["an empty certificate", () => ({ cert: "" })],
  ["a truncated CA bundle", () => ({ ca: authority.cert + authority.cert.slice(0, 100) })],
  ["no authority", () => ({ ca: "" })],
  ["a truncated CRL", () => ({ crl: "-----BEGIN X509 CRL-----\nMII" })],
])(
  "%s: the server keeps serving, logs it once, and loads the renewal when it is complete",
  async (_, broken) => {
    const { rules } = certificates;
    const changed = vi.fn();
    certificates.onChange(changed);
    write(broken());
    vi.advanceTimersByTime(3000);
    expect(certificates.rules).toBe(rules);
    expect(changed).not.toHaveBeenCalled();
    expect(certificates.expiresAt).toBeGreaterThan(Date.now());
    expect(lines).toEqual([FAILED]);
    const crl = (await authority.revocationList([old])).toString();
    write({ cert: renewed.cert, key: renewed.key, ca: authority.cert, crl });
    vi.advanceTimersByTime(1000);
    expect(changed).toHaveBeenCalledWith(certificates.rules);
    expect(certificates.rules).not.toBe(rules);
    expect(lines).toEqual([FAILED, "read changed certificates"]);
  },
);

test("an unusable certificate does not block the reload of the CRL or the CA", async () => {
  write({ key: renewed.key });
  vi.advanceTimersByTime(1000);
  const changed = vi.fn();
  certificates.onChange(changed);
  write({ crl: (await authority.revocationList([old])).toString() });
  vi.advanceTimersByTime(1000);
  expect(changed).toHaveBeenCalledTimes(1);
  write({ ca: (await Authority.create()).cert, crl: "" });
  vi.advanceTimersByTime(3000);
  expect(changed).toHaveBeenCalledTimes(2);
  expect(lines).toEqual([FAILED, "read changed certificates", FAILED, "read changed certificates"]);
});

test.each([
  ["nothing", Buffer.alloc(0), "it is empty"],
  ["a name", Buffer.from("ca.pem"), "it has no line -----BEGIN ...-----"],
  ["DER", () => new X509Certificate(renewed.cert).raw, "it is in DER; `openssl x509 -inform der` makes PEM"],
  ["base64", () => Buffer.from(Buffer.from(renewed.cert).toString("base64")), "it is in base64"],
] as const)("%s in place of PEM is rejected with the cause", (_, content, cause) => {
  const file = join(root, "other");
  writeFileSync(file, typeof content === "function" ? content() : content);
  expect(() => readPem(file, "CERTIFICATE")).toThrow(`tls: failed to find any PEM data in ${file}: ${cause}`);
});

test("swapped certificate and key files are reported as such", () => {
  const [cert, key] = ["cert", "key"].map((name) => join(root, name));
  expect(() => readPem(key, "CERTIFICATE")).toThrow(
    `found a private key rather than a certificate in ${key}`,
  );
  expect(() => readPem(cert, "PRIVATE KEY")).toThrow(
    `found a certificate rather than a private key in ${cert}`,
  );
  writeFileSync(key, renewed.key + renewed.cert);
  expect(readPem(key, "CERTIFICATE")).toEqual(readPem(key, "PRIVATE KEY"));
});

test.each([
  ["key", "tls: private key does not match public key (ROOT/cert, ROOT/key)"],
  ["client-key", "tls: private key does not match public key (ROOT/client-cert, ROOT/client-key)"],
  ["ca", "tls: failed to find any PEM data in ROOT/ca: it is empty"],
  ["crl", "x509: malformed crl: not a certificate revocation list in PEM or DER (ROOT/crl)"],
])("a startup error that the file %s causes names that file", (name, text) => {
  write({ [name]: name.endsWith("key") ? renewed.key : "" });
  const open = () => new Certificates(security, {}, new ZapShapedLogger("info", "json", { write: () => {} }));
  expect(open).toThrow(new ConfigError(text.replaceAll("ROOT", root)));
});

test("a missing file at startup is reported in Go's wording", () => {
  rmSync(join(root, "ca"));
  const open = () => new Certificates(security, {}, new ZapShapedLogger("info", "json", { write: () => {} }));
  expect(open).toThrow(new ConfigError(`open ${root}/ca: no such file or directory`));
  mkdirSync(join(root, "ca"));
  expect(open).toThrow(new ConfigError(`read ${root}/ca: is a directory`));
});

test.each([
  ["that cannot bind an address", { listenClientUrls: ["https://127.0.0.1:99999"] }, "invalid port"],
  ["without the peer certificate files", { peerTls: { certFile: "none", keyFile: "none" } }, "open none"],
])("a start %s leaves no file watcher running", async (_, settings, reason) => {
  const watching = vi.getTimerCount();
  const given = {
    clientTls: security,
    listenClientUrls: ["https://127.0.0.1:0"],
    listenPeerUrls: [],
    ...settings,
  };
  await expect(Etcd.start(given, { memory: true })).rejects.toThrow(reason);
  expect(vi.getTimerCount()).toBe(watching);
});

test("a deleted file is logged once, and the loaded certificate's expiry is still warned about", () => {
  rmSync(join(root, "cert"));
  vi.advanceTimersByTime(2000);
  expect(lines).toEqual([FAILED]);
  vi.setSystemTime(Date.now() + 15 * DAY_MS);
  vi.advanceTimersByTime(1000);
  expect(lines).toContain("the server's certificate expires soon");
  expect(lines).not.toContain("the server's certificate has expired");
  vi.setSystemTime(Date.now() + 30 * DAY_MS);
  vi.advanceTimersByTime(1000);
  expect(lines).toContain("the server's certificate has expired");
});
