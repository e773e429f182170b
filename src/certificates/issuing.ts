// Creates X.509 certificates: the self-signed ones of --auto-tls, and the CAs and leaf certificates of
// `etcdctl certificates`. This file only signs; that command verifies the result before it writes it.

import "./reflect-metadata.js";
import { createPrivateKey, type KeyObject, randomBytes, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";
import { CLIENT_MARK, newSerial, renewedSerial } from "#rpc";

x509.cryptoProvider.set(webcrypto as never);

/** etcd uses P-521, but a handshake with it costs 60 times the CPU time, and some gRPC clients reject it. */
const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
/** Maps OpenSSL's curve names to those of the Web Crypto API. */
const CURVES: Readonly<Record<string, string>> = {
  prime256v1: "P-256",
  secp384r1: "P-384",
  secp521r1: "P-521",
};
/** The subject of certificates that name no user. */
const NOBODY = "O=etcd";
/** Certificates are backdated by this much, to tolerate clock skew between machines. */
const BACKDATE_MS = 3_600_000;
const { digitalSignature, keyEncipherment, keyCertSign, cRLSign } = x509.KeyUsageFlags;
const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;

/** A certificate and its private key, in PEM. */
export interface Identity {
  /** The certificate, in PEM. */
  readonly cert: string;
  /** The private key, in PEM. */
  readonly key: string;
}

/** The member or client that a certificate is issued to. */
export interface Holder {
  /** "" for a client that must not be a user, such as a proxy. */
  readonly commonName: string;
  /** Host names and IP addresses. */
  readonly hosts: readonly string[];
  /** A client's certificate is valid for client authentication only, a member's also for servers. */
  readonly isClient: boolean;
}

/** The fields of a certificate other than its public key and its issuer. */
interface Content {
  readonly subject: string | x509.Name;
  readonly notAfter: Date;
  readonly extensions: x509.Extension[];
  readonly serialNumber?: string;
}

interface Signer {
  readonly subject: string | x509.Name;
  readonly key: webcrypto.CryptoKey;
}

/** Creates a self-signed certificate, which allows encryption but proves no identity. */
export function selfSigned(hosts: readonly string[], notAfter: Date): Promise<Identity> {
  return signedByItself({ subject: NOBODY, notAfter, extensions: usesOf(hosts, false) });
}

/** Creates a root CA. */
export function newAuthority(commonName: string, notAfter: Date): Promise<Identity> {
  const extensions = [
    new x509.BasicConstraintsExtension(true, undefined, true),
    new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
    new x509.SubjectKeyIdentifierExtension(randomBytes(20).toString("hex")),
  ];
  return signedByItself({ subject: subjectOf(commonName), notAfter, extensions });
}

function signedByItself(content: Content): Promise<Identity> {
  const { subject } = content;
  return withNewKey(({ publicKey, privateKey }) => certify(content, publicKey, { subject, key: privateKey }));
}

/** Creates a key and a certificate for it.
 *  @throws Error if the CA's key is encrypted or of an unsupported type */
export async function issue(authority: Identity, holder: Holder, notAfter: Date): Promise<Identity> {
  const content = {
    subject: subjectOf(holder.commonName),
    notAfter,
    extensions: usesOf(holder.hosts, holder.isClient),
  };
  return withNewKey((keys) => sign(authority, content, keys.publicKey));
}

/**
 * Signs a certificate again with a new expiry date. It keeps its public key, so the private key is not
 * needed.
 */
export async function renew(authority: Identity, cert: string, notAfter: Date): Promise<string> {
  const old = new x509.X509Certificate(cert);
  return pemOf(await sign(authority, renewedContent(old, notAfter), old.publicKey));
}

/**
 * Like `renew`, but for a new key. The result can stand in for the renewed certificate in a test handshake.
 */
export function renewWithNewKey(authority: Identity, cert: string, notAfter: Date): Promise<Identity> {
  const content = renewedContent(new x509.X509Certificate(cert), notAfter);
  return withNewKey((keys) => sign(authority, content, keys.publicKey));
}

function renewedContent(old: x509.X509Certificate, notAfter: Date): Content {
  // Earlier releases allowed key encipherment, which RFC 8813 forbids for an elliptic-curve key.
  const isForbidden = (one: x509.Extension): boolean =>
    old.publicKey.algorithm.name === ALGORITHM.name &&
    one instanceof x509.KeyUsagesExtension &&
    one.usages === (keyEncipherment | digitalSignature);
  const extensions = old.extensions
    .filter((one) => !(one instanceof x509.AuthorityKeyIdentifierExtension))
    .map((one) => (isForbidden(one) ? new x509.KeyUsagesExtension(digitalSignature, one.critical) : one));
  return { subject: old.subjectName, notAfter, extensions, serialNumber: renewedSerial(old.serialNumber) };
}

async function sign(authority: Identity, content: Content, publicKey: x509.PublicKeyType) {
  const { subjectName, extensions } = new x509.X509Certificate(authority.cert);
  const id = extensions.find((one) => one instanceof x509.SubjectKeyIdentifierExtension)?.keyId;
  const issuer = id === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(id)];
  return certify({ ...content, extensions: [...content.extensions, ...issuer] }, publicKey, {
    subject: subjectName,
    key: await signingKeyOf(createPrivateKey(authority.key)),
  });
}

function certify(content: Content, publicKey: x509.PublicKeyType, signer: Signer) {
  const { subject, notAfter, extensions, serialNumber = newSerial() } = content;
  return x509.X509CertificateGenerator.create({
    subject,
    issuer: signer.subject,
    serialNumber,
    notBefore: new Date(Date.now() - BACKDATE_MS),
    notAfter,
    publicKey,
    signingKey: signer.key,
    signingAlgorithm: { ...signer.key.algorithm, hash: "SHA-256" },
    extensions,
  });
}

async function withNewKey(certificateFor: (keys: webcrypto.CryptoKeyPair) => Promise<x509.X509Certificate>) {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const cert = pemOf(await certificateFor(keys));
  const key = await webcrypto.subtle.exportKey("pkcs8", keys.privateKey);
  return { cert, key: `${x509.PemConverter.encode(key, "PRIVATE KEY")}\n` };
}

function pemOf(certificate: x509.X509Certificate): string {
  return `${certificate.toString("pem")}\n`;
}

/** The name is built as an object, because in the string form a comma would start another attribute. */
function subjectOf(commonName: string): x509.Name {
  if (commonName === "") return new x509.Name(NOBODY);
  return new x509.Name([{ CN: [{ utf8String: commonName }] }]);
}

function usesOf(hosts: readonly string[], isClient: boolean): x509.Extension[] {
  const names = hosts.map((value) => ({
    type: isIP(value) === 0 ? ("dns" as const) : ("ip" as const),
    value,
  }));
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(isClient ? [clientAuth] : [serverAuth, clientAuth]),
    ...(isClient ? [new x509.Extension(CLIENT_MARK.oid, false, CLIENT_MARK.value)] : []),
    ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
  ];
}

/** A CA may have been created by another tool, so its key can be of several types. */
function signingKeyOf(key: KeyObject): Promise<webcrypto.CryptoKey> {
  const der = key.export({ type: "pkcs8", format: "der" });
  const algorithm = algorithmOf(key);
  if (algorithm === undefined) throw new Error(`cannot sign with a CA key of type ${key.asymmetricKeyType}`);
  return webcrypto.subtle.importKey("pkcs8", der, algorithm, false, ["sign"]);
}

/** Returns why a CA with this private key, in PEM, cannot sign here, or undefined if it can. */
export function signingProblem(pem: string): string | undefined {
  const key = createPrivateKey(pem);
  if (algorithmOf(key) !== undefined) return undefined;
  const type = key.asymmetricKeyDetails?.namedCurve ?? key.asymmetricKeyType;
  return `its key is of the type ${type}, and only RSA, P-256, P-384, P-521 and Ed25519 are supported`;
}

function algorithmOf({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject) {
  const namedCurve = CURVES[asymmetricKeyDetails?.namedCurve ?? ""];
  if (asymmetricKeyType === "rsa") return { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
  if (asymmetricKeyType === "ed25519") return { name: "Ed25519" };
  return namedCurve === undefined ? undefined : { name: "ECDSA", namedCurve };
}
