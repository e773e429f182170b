// Checks at startup that the undocumented Node APIs on which mTLS relies (node-internals.ts) still work. It
// runs three handshakes in memory with throwaway certificates, and compares each verdict with the known one.
// A Node release that changes how certificates are verified is thus noticed before the member listens, even
// if the change raises no error.

import { generateKeyPairSync, sign, X509Certificate } from "node:crypto";
import { errorText, type Logger } from "#base";
import { Tag } from "../x509/certificate-fields.js";
import { handshakeInMemory } from "./memory-handshake.js";
import { TlsRules } from "./tls.js";

/** Logs a warning if only a fallback is affected.
 *  @throws Error if client certificates cannot be verified on this version of Node */
export async function checkTlsInternals(logger: Logger): Promise<void> {
  const [own, stranger] = [throwawayIdentity("a"), throwawayIdentity("b")];
  const trusting = new TlsRules({ ...own, ca: own.cert });
  const distrusting = new TlsRules({ ...own, ca: stranger.cert });
  const client = { ...trusting.clientOptions, checkServerIdentity: () => undefined };
  try {
    // Only OpenSSL's verdict counts here: the review by Go's rules would hide that it has lost the CAs.
    const rejection = await handshakeInMemory({ ...trusting, check: (_, fault) => fault }, client);
    if (rejection !== undefined) throw new Error(`a trusted certificate was rejected: ${rejection}`);
    if ((await handshakeInMemory(distrusting, client)) === undefined)
      throw new Error("an untrusted certificate was accepted");
  } catch (error) {
    throw new Error(
      `cannot verify client certificates on Node ${process.version} (${errorText(error)}); use an earlier version of Node, or upgrade etcd-ts`,
      { cause: error },
    );
  }
  // OpenSSL does not trust the server here, but the review by Go's rules does.
  const reviewing = { ...client, secureContext: distrusting.clientOptions.secureContext };
  if ((await handshakeInMemory(trusting, reviewing)) !== undefined)
    logger.warn("this version of Node verifies server certificates by OpenSSL's rules only", {
      node: process.version,
      effect: "a few certificate chains that Go etcd accepts are rejected",
    });
}

const ECDSA_WITH_SHA256 = der(Tag.Sequence, der(Tag.Identifier, Buffer.from("2a8648ce3d040302", "hex")));
const COMMON_NAME = der(Tag.Identifier, Buffer.from("550403", "hex"));

/** A minimal self-signed certificate (X.509 version 1) that is valid whatever the clock says. It is encoded
 *  here because loading the certificate library takes longer than the rest of the startup. */
function throwawayIdentity(commonName: string): { cert: Buffer; key: Buffer } {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const attribute = der(Tag.Sequence, COMMON_NAME, der(Tag.Utf8String, Buffer.from(commonName)));
  const name = der(Tag.Sequence, der(Tag.Set, attribute));
  const notBefore = der(Tag.UtcTime, Buffer.from("700101000000Z"));
  const notAfter = der(Tag.GeneralizedTime, Buffer.from("99991231235959Z"));
  const serialNumber = der(Tag.Integer, Buffer.of(1));
  const validity = der(Tag.Sequence, notBefore, notAfter);
  const spki = publicKey.export({ type: "spki", format: "der" });
  const signed = der(Tag.Sequence, serialNumber, ECDSA_WITH_SHA256, name, validity, name, spki);
  const signature = der(Tag.BitString, Buffer.of(0), sign("sha256", signed, privateKey));
  const certificate = new X509Certificate(der(Tag.Sequence, signed, ECDSA_WITH_SHA256, signature));
  return {
    cert: Buffer.from(certificate.toString()),
    key: Buffer.from(privateKey.export({ type: "pkcs8", format: "pem" })),
  };
}

/** Encodes a DER element whose content is shorter than 64 KiB. */
function der(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const size = content.length;
  const length = size < 0x80 ? [size] : size < 0x100 ? [0x81, size] : [0x82, size >> 8, size & 0xff];
  return Buffer.concat([Buffer.of(tag, ...length), content]);
}
