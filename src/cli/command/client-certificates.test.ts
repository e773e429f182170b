// Tests how a command reloads its certificate files while they are being renewed.

import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Authority, type Identity } from "../../../test/e2e/client/certificates.js";
import { renewedCertificates } from "./client-certificates.js";

const nameOf = (cert: Buffer | undefined): string => new X509Certificate(cert ?? "").subject;

test("the old certificate stays in use if the renewed files do not match or the command rejects them", async () => {
  const root = mkdtempSync(join(tmpdir(), "client-certificates-"));
  const paths = { ca: join(root, "ca"), cert: join(root, "cert"), key: join(root, "key") };
  const write = ({ cert, key }: Identity): void => {
    writeFileSync(paths.cert, cert);
    writeFileSync(paths.key, key);
  };
  const authority = await Authority.create();
  writeFileSync(paths.ca, authority.cert);
  const [old, refused, renewed] = await Promise.all(
    ["old", "refused", "renewed"].map((commonName) => authority.issue({ commonName })),
  );
  const warnings: string[] = [];
  const certificates = renewedCertificates(
    paths,
    (reason) => warnings.push(reason),
    ({ cert }) => {
      if (nameOf(cert) === "CN=refused") throw new Error("not this one");
    },
  );
  const shown = (): string => nameOf(certificates().cert as Buffer);
  write(refused);
  expect(shown).toThrow("not this one");
  write(old);
  expect(shown()).toBe("CN=old");
  write({ cert: old.cert, key: renewed.key });
  expect([shown(), shown()]).toEqual(["CN=old", "CN=old"]);
  write(refused);
  expect([shown(), shown()]).toEqual(["CN=old", "CN=old"]);
  write(renewed);
  writeFileSync(paths.ca, "");
  expect(shown()).toBe("CN=old");
  expect(warnings).toEqual([
    "tls: private key does not match public key",
    "not this one",
    `tls: failed to find any PEM data in ${paths.ca}: it is empty`,
  ]);
  writeFileSync(paths.ca, authority.cert);
  expect(shown()).toBe("CN=renewed");
  rmSync(root, { recursive: true });
});
