// etcdctl certificates with CAs that OpenSSL has created, and with OpenSSL as an independent verifier.

import { describe, expect, test } from "vitest";
import { certificatesIn } from "#embed";
import { have } from "../../support/index.js";
import {
  certificate,
  daysLeft,
  fail,
  openssl,
  succeed,
  text,
  useCertificateDirectory,
  warnings,
  write,
} from "./certificate-directory.js";

const P256 = "ec -pkeyopt ec_paramgen_curve:P-256";
const CONSTRAINTS = "nameConstraints=critical,permitted;DNS:corp.example,permitted;IP:10.0.0.0/255.0.0.0";

interface CaOptions {
  readonly key?: string;
  readonly days?: number;
  readonly issuer?: string;
  readonly extension?: string;
}

function createCa(name: string, { key = P256, days = 1000, issuer, extension }: CaOptions = {}): void {
  const signed = issuer === undefined ? "" : ` -CA ${issuer}.pem -CAkey ${issuer}.key`;
  const constraints = extension?.startsWith("basicConstraints")
    ? ""
    : " -addext basicConstraints=critical,CA:TRUE";
  const extra = extension === undefined ? "" : ` -addext ${extension}`;
  openssl(
    `req -x509 -config /dev/null -newkey ${key} -nodes -days ${days} -subj /CN=${name} -keyout ${name}.key -out ${name}.pem${signed}${constraints}${extra}`,
  );
}

describe.runIf(have("openssl"))("with openssl", () => {
  useCertificateDirectory();

  test("our certificates pass its strict checks", async () => {
    await succeed("authority");
    await succeed("member", "m1", "10.0.0.1");
    await succeed("client", "root");
    const verify = (args: string): string => openssl(`verify -x509_strict ${args}`);
    expect(verify("-CAfile ca.pem -purpose sslserver -verify_ip 10.0.0.1 m1.pem")).toBe("m1.pem: OK\n");
    expect(verify("-CAfile ca.pem -purpose sslclient m1.pem root.pem")).toBe("m1.pem: OK\nroot.pem: OK\n");
    expect(verify("-CAfile ca.peer.pem -purpose sslclient m1.peer.pem")).toBe("m1.peer.pem: OK\n");
  });

  test("an elliptic-curve key may only sign, also after the renewal of an older certificate", async () => {
    await succeed("authority");
    await succeed("member", "m1", "10.0.0.1");
    for (const [name, key] of Object.entries({ ec: P256, rsa: "rsa:2048" }))
      openssl(
        `req -x509 -config /dev/null -newkey ${key} -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.pem -CA authority.pem -CAkey authority.key -addext extendedKeyUsage=clientAuth -addext keyUsage=digitalSignature,keyEncipherment`,
      );
    await succeed("renew", "ec", "rsa");
    const usageOf = (name: string): string =>
      openssl(`x509 -in ${name}.pem -noout -ext keyUsage`).split("\n")[1].trim();
    expect(["m1", "ec", "rsa"].map(usageOf)).toEqual([
      "Digital Signature",
      "Digital Signature",
      "Digital Signature, Key Encipherment",
    ]);
  });

  test.each([
    ["rsa-pss", "rsa-pss"],
    ["ec -pkeyopt ec_paramgen_curve:secp256k1", "secp256k1"],
  ])("a CA with a key of type %s is rejected with that cause", async (key, type) => {
    createCa("authority", { key });
    expect(await fail("client", "root")).toContain(`its key is of the type ${type}, and only RSA`);
  });

  test.each(["rsa:2048", "ed25519", "ec -pkeyopt ec_paramgen_curve:P-384"])(
    "a CA with a key of type %s becomes the main CA",
    async (key) => {
      createCa("authority", { key });
      await succeed("authority");
      await succeed("member", "m1", "10.0.0.1");
      await succeed("renew");
      expect(openssl("verify -CAfile authority.pem m1.pem")).toBe("m1.pem: OK\n");
      expect(openssl("verify -CAfile ca.peer.pem m1.peer.pem")).toBe("m1.peer.pem: OK\n");
    },
  );

  test("a CA with name constraints signs the names that it permits", async () => {
    createCa("authority", { extension: CONSTRAINTS });
    expect(await warnings("member", "m1", "10.0.0.1", "m1.corp.example")).toContain(
      "m1.pem omits localhost, 127.0.0.1, ::1",
    );
    await succeed("renew");
    expect(
      openssl("verify -CAfile authority.pem -purpose sslserver -verify_hostname m1.corp.example m1.pem"),
    ).toBe("m1.pem: OK\n");
    expect(await fail("member", "m2", "10.0.0.2", "m2.other.example", "192.168.0.2")).toContain(
      "name constraints do not permit m2.other.example, 192.168.0.2.",
    );
    expect(await fail("member", "m2", "localhost")).toContain("do not permit localhost.");
  });

  test("renew does not write a certificate that the CA's name constraints forbid", async () => {
    await succeed("authority");
    await succeed("member", "m1", "192.168.0.1");
    createCa("authority", { extension: CONSTRAINTS });
    write("ca.pem", text("ca.pem") + text("authority.pem"));
    expect(await fail("renew")).toContain("permitted subtree violation");
  });

  test.each([
    ["is not a CA", "basicConstraints=critical,CA:FALSE"],
    ["may not sign certificates", "keyUsage=critical,digitalSignature"],
    ["is limited to servers", "extendedKeyUsage=serverAuth"],
    ["has an unknown critical extension", "1.2.3.4=critical,ASN1:NULL"],
  ])("nothing is issued by a signer that %s", async (_, extension) => {
    createCa("authority", { extension });
    expect(await fail("member", "m1", "10.0.0.1")).toContain("m1.pem would be rejected");
    expect(await fail("client", "root")).toContain("root.pem would be rejected");
  });

  test("nothing is issued by a CA that ca.pem does not contain", async () => {
    await succeed("authority");
    createCa("authority");
    expect(await fail("client", "root")).toMatch(/unknown authority.*ca\.pem contains that CA/);
  });

  test.each([
    ["a path length of 0", "basicConstraints=critical,CA:TRUE,pathlen:0", "would be rejected"],
    ["name constraints", CONSTRAINTS, "do not permit 192.168.0.1"],
  ])("the root above an intermediate CA counts, if it has %s", async (_, extension, cause) => {
    createCa("root", { extension });
    createCa("authority", { issuer: "root" });
    write("authority.pem", text("authority.pem") + text("root.pem"));
    expect(await fail("member", "m1", "192.168.0.1")).toContain(cause);
  });

  test("an intermediate CA is sent along once, and its root limits the lifetime", async () => {
    createCa("root", { days: 50 });
    createCa("authority", { issuer: "root" });
    const intermediate = text("authority.pem");
    write("authority.pem", text("root.pem") + intermediate);
    await succeed("authority");
    expect(await warnings("member", "m1", "10.0.0.1")).toContain("its CA expires then");
    await warnings("renew", "m1");
    expect([text("m1.pem"), daysLeft("m1")]).toEqual([certificate("m1").toString() + intermediate, 50]);
    expect(openssl("verify -CAfile root.pem -untrusted m1.pem m1.pem")).toBe("m1.pem: OK\n");

    for (const step of [["authority", "--next"], ["renew"], ["authority", "--finish"]])
      await succeed(...step);
    expect([certificatesIn(text("m1.pem")).length, daysLeft("m1")]).toEqual([1, 365]);
    expect(text("ca.pem")).toBe(text("authority.pem"));
  });

  test("an encrypted key is reported as such, and kept by a renewal", async () => {
    await succeed("authority");
    await succeed("client", "root");
    const encrypted = (file: string): string =>
      openssl(`pkey -in ${file} -aes128 -traditional -passout pass:x`);
    const key = encrypted("root.key");
    write("root.pem", text("root.pem") + key);
    await succeed("renew");
    expect(text("root.pem")).toBe(certificate("root").toString() + key);
    write("authority.key", encrypted("authority.key"));
    expect(await fail("renew")).toContain("authority.key is encrypted");
  });
});
