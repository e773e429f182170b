// Parses the fields of a certificate (RFC 5280 §4.1) that node:crypto does not expose, for
// certificate-path.ts. Go's parser rejects many encodings that OpenSSL accepts, and so does this one. Where
// Go's rule is complex, as it is for URIs in subject alternative names, only the common form is accepted.
//
//   Certificate { tbsCertificate { [0] version?, serialNumber, signature, issuer, validity, subject,
//                                  subjectPublicKeyInfo, ..., [3] extensions? },
//                 signatureAlgorithm, signature }

import type { X509Certificate } from "node:crypto";
import { EMPTY_BYTES } from "#base";

export interface CertificateFields {
  /** X.509 version 1 has no extensions, so it cannot mark a certificate as a CA. */
  readonly isFirstVersion: boolean;
  /** The names in DER. Go compares the bytes of names, not their text. */
  readonly issuer: Buffer;
  readonly subject: Buffer;
  /** Subject, public key and alternative names together. They identify a certificate in loop detection. */
  readonly holder: Buffer;
  /** The maximum number of intermediate CAs between this CA and the leaf. */
  readonly pathLengthMax: number;
  /** Go supports the algorithm of this certificate's signature. That does not matter for a root. */
  readonly hasKnownSignature: boolean;
  /**
   * No extension requires a check that this module lacks. An unsupported certificate may be sent, but cannot
   * be part of a path.
   */
  readonly isSupported: boolean;
}

/** Signature algorithm OIDs in hex: RSA and ECDSA with SHA-2, and Ed25519. Go rejects older algorithms. */
const SIGNATURES: ReadonlySet<string> = new Set([
  "2a864886f70d01010b",
  "2a864886f70d01010c",
  "2a864886f70d01010d",
  "2a8648ce3d040302",
  "2a8648ce3d040303",
  "2a8648ce3d040304",
  "2b6570",
]);
/** Public key algorithms with their parameters, in hex: RSA, P-256, P-384, P-521 and Ed25519. */
const KEYS: ReadonlySet<string> = new Set([
  "06092a864886f70d0101010500",
  "06072a8648ce3d020106082a8648ce3d030107",
  "06072a8648ce3d020106052b81040022",
  "06072a8648ce3d020106052b81040023",
  "06032b6570",
]);

const BASIC_CONSTRAINTS = "551d13";
const ALTERNATIVE_NAMES = "551d11";
/** Key usage, alternative names, basic constraints, policies, extended usage. */
const MAY_BE_CRITICAL: ReadonlySet<string> = new Set([
  "551d0f",
  ALTERNATIVE_NAMES,
  BASIC_CONSTRAINTS,
  "551d20",
  "551d25",
]);
/** Name constraints and policy constraints. */
const UNSUPPORTED: ReadonlySet<string> = new Set(["551d1e", "551d24"]);
/** The subject key identifier and the authority key identifier. */
const NEVER_CRITICAL: ReadonlySet<string> = new Set(["551d0e", "551d23"]);

/** The common form of each type of alternative name that Go knows, by DER tag. Bytes are read as Latin-1. */
const NAMES: ReadonlyMap<number, RegExp> = new Map([
  [0x81, /^[\w.+-]+@[\w-]+(?:\.[\w-]+)*$/],
  [0x82, /^(?:\*\.)?[\w-]+(?:\.[\w-]+)*$/],
  [0x86, /^[a-z][a-z\d+.-]*:\/\/[\w-]+(?:\.[\w-]+)*(?:\/[\w./-]*)?$/i],
  [0x87, /^(?:.{4}|.{16})$/s],
]);

/**
 * @throws Error if Go could not parse the certificate. Go then aborts the handshake, even if it does not need
 * that certificate.
 */
export function fieldsOf(certificate: X509Certificate): CertificateFields {
  const fields = [...elementsOf(firstOf(firstOf(certificate.raw, Tag.Sequence), Tag.Sequence))];
  const isFirstVersion = fields[0].tag !== Tag.Field0;
  const [serial, signature, issuer, , subject, key] = fields.slice(isFirstVersion ? 0 : 1);
  demand(serial.content[0] < 0x80, "a serial number below 0");
  demand(KEYS.has(firstOf(key.content, Tag.Sequence).toString("hex")), "an unknown key");
  const list = fields.find(({ tag }) => tag === Tag.Field3);
  const extensions = list === undefined ? new Map<string, Extension>() : extensionsIn(list.content);
  const constraints = extensions.get(BASIC_CONSTRAINTS);
  const names = extensions.get(ALTERNATIVE_NAMES)?.value ?? EMPTY_BYTES;
  return {
    isFirstVersion,
    issuer: issuer.content,
    subject: subject.content,
    holder: Buffer.concat([subject.content, key.content, names]),
    pathLengthMax: constraints === undefined ? Number.POSITIVE_INFINITY : longestPath(constraints.value),
    hasKnownSignature: SIGNATURES.has(firstOf(signature.content, Tag.Identifier).toString("hex")),
    isSupported: [...extensions].every(([id, extension]) => isSupported(id, extension)),
  };
}

interface Extension {
  readonly isCritical: boolean;
  readonly value: Buffer;
}

function extensionsIn(list: Buffer): Map<string, Extension> {
  const found = new Map<string, Extension>();
  for (const { content } of elementsOf(firstOf(list, Tag.Sequence))) {
    // An extension is an OID, an optional critical flag, and a value.
    const parts = [...elementsOf(content)].map((part) => part.content);
    const id = parts[0].toString("hex");
    const extension = { isCritical: parts.length === 3, value: parts[parts.length - 1] };
    demand(!found.has(id), "a repeated extension");
    demand(!extension.isCritical || !NEVER_CRITICAL.has(id), "a critical identifier of a key");
    if (id === ALTERNATIVE_NAMES)
      for (const { tag, content } of elementsOf(firstOf(extension.value, Tag.Sequence)))
        demand(NAMES.get(tag)?.test(content.toString("latin1")) !== false, "an unusual alternative name");
    found.set(id, extension);
  }
  return found;
}

function isSupported(id: string, { isCritical, value }: Extension): boolean {
  if (!isCritical) return !UNSUPPORTED.has(id);
  if (id !== ALTERNATIVE_NAMES) return MAY_BE_CRITICAL.has(id);
  return [...elementsOf(firstOf(value, Tag.Sequence))].some(({ tag }) => NAMES.has(tag));
}

function longestPath(constraints: Buffer): number {
  const parts = [...elementsOf(firstOf(constraints, Tag.Sequence))];
  const length = parts.find(({ tag }) => tag === Tag.Integer);
  return length === undefined ? Number.POSITIVE_INFINITY : Number(`0x${length.content.toString("hex")}`);
}

function demand(isRight: boolean, what: string): void {
  if (!isRight) throw new Error(`x509: the certificate has ${what}`);
}

// A reader for DER (X.690), the encoding of certificates and CRLs. Each element is a tag, a length and
// content.

export const Tag = {
  Integer: 0x02,
  BitString: 0x03,
  Identifier: 0x06,
  Utf8String: 0x0c,
  UtcTime: 0x17,
  GeneralizedTime: 0x18,
  Sequence: 0x30,
  Set: 0x31,
  /** The optional fields [0] and [3] of a structure. */
  Field0: 0xa0,
  Field3: 0xa3,
} as const;

export interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

/** Returns the content of the first element. @throws Error if that element has a different tag */
export function firstOf(der: Buffer, tag: number): Buffer {
  const [first] = elementsOf(der);
  if (first?.tag !== tag) throw malformed();
  return first.content;
}

/** Yields consecutive elements. @throws Error if one is truncated */
export function* elementsOf(der: Buffer): Generator<Element, void> {
  for (let at = 0; at < der.length;) {
    let start = at + 2;
    let length = der[at + 1];
    if (length >= 0x80) {
      // In the long form, the lower bits are the number of length bytes that follow.
      const bytes = length & 0x7f;
      if (bytes === 0 || bytes > 4 || start + bytes > der.length) throw malformed();
      length = der.readUIntBE(start, bytes);
      start += bytes;
    }
    if (start + length > der.length || start > der.length) throw malformed();
    yield { tag: der[at], content: der.subarray(start, start + length) };
    at = start + length;
  }
}

function malformed(): Error {
  return new Error("x509: malformed DER");
}
