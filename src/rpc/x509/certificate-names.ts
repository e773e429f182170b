// Reads the names in a certificate, and checks that a peer's certificate names the address that the peer
// connects from. etcd applies that check at its peer port, so a stolen member certificate is of no use on
// another machine.

import type { X509Certificate } from "node:crypto";
import { reverse } from "node:dns/promises";
import { isIP, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { ADDRESSES } from "../dns/addresses.js";
import { canonicalAddress, namesInHostsFile, readHostsFile } from "../dns/hosts-file.js";

/** Forward and reverse name resolution. */
export interface Resolver {
  /** Returns the names of an address. */
  reverse(address: string): Promise<string[]>;
  /** Returns the addresses of a name. */
  lookup(name: string): Promise<string[]>;
}

/** Like Go's resolver, this one asks DNS only about addresses that the hosts file does not list. */
export const SYSTEM_RESOLVER: Resolver = {
  reverse: async (address) => {
    const names = namesInHostsFile(address, readHostsFile());
    return names.length > 0 ? names : reverse(address);
  },
  lookup: async (name) => (await ADDRESSES.find(name)).map(({ address }) => address),
};

/** Node parses the certificate again for each caller, which takes a fortieth of a connection's whole setup. */
const COMMON_NAMES = new WeakMap<Socket, string | undefined>();

/** Remembers the name for `commonNameOf`, for a caller that has it at hand, or whose socket stands for a TLS socket. */
export function noteCommonName(socket: Socket, name: string | undefined): void {
  COMMON_NAMES.set(socket, name);
}

/** Returns the common name (CN) of the client's verified certificate: "" if the certificate has no CN, and
 *  undefined if there is no verified certificate. */
export function commonNameOf(socket: Socket): string | undefined {
  const secure = socket as Partial<TLSSocket>;
  if (secure.authorized !== true) return undefined;
  if (COMMON_NAMES.has(socket)) return COMMON_NAMES.get(socket);
  const certificate = secure.getPeerX509Certificate?.();
  return certificate && commonNameIn(certificate);
}

/** Returns the common name of the certificate's subject. If there are several, the last counts, as in Go. */
export function commonNameIn(certificate: X509Certificate): string {
  // The legacy object costs a tenth of a TLS handshake. A subject without escapes has one attribute per line.
  const { subject } = certificate;
  if (subject !== undefined && /^[\w\n .:@=*/-]*$/.test(subject))
    return (
      subject
        .split("\n")
        .findLast((line) => line.startsWith("CN="))
        ?.slice(3) ?? ""
    );
  const name = certificate.toLegacyObject().subject.CN as string | string[] | undefined;
  return (Array.isArray(name) ? name.at(-1) : name) ?? "";
}

/** Whether a subject alternative name (SAN) matches `host`, which is an IP address or a host name with an
 *  optional trailing dot. The common name is never used. */
export function isValidFor(certificate: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return certificate.checkIP(host) !== undefined;
  return (
    certificate.checkHost(host.replace(/\.$/, ""), { subject: "never", partialWildcards: false }) !==
    undefined
  );
}

/**
 * Checks a certificate against the source address of the connection. It matches if it has no SANs at all, if
 * it lists the address, or if one of its DNS names matches the address by forward or reverse lookup.
 * @returns etcd's error text, or undefined if the certificate matches
 */
export async function addressMismatch(
  certificate: X509Certificate,
  address: string,
  resolver: Resolver,
): Promise<string | undefined> {
  const host = canonicalAddress(address);
  const ips = namesOf(certificate, "IP Address");
  const names = namesOf(certificate, "DNS");
  if (ips.length + names.length === 0 || certificate.checkIP(host) !== undefined) return undefined;
  if (names.length === 0) return `x509: certificate is valid for ${ips.join(", ")}, not ${host}`;
  // The lookups run concurrently, because a single failing one can outlast the handshake timeout.
  const hostNames = orEmpty(resolver.reverse(host));
  const matches = names.flatMap((name) => {
    const byReverse = hostNames.then((found) => found.some((one) => matchesName(name, one)));
    if (name.startsWith("*.")) return [byReverse];
    const addresses = orEmpty(resolver.lookup(name));
    return [byReverse, addresses.then((found) => found.map(canonicalAddress).includes(host))];
  });
  if (await isAny(matches)) return undefined;
  const list = names.map((name) => JSON.stringify(name)).join(" ");
  return `tls: ${JSON.stringify(host)} does not match any of DNSNames [${list}]`;
}

/**
 * Compares a SAN with a resolved name, ignoring case. As in etcd, a wildcard matches any number of labels.
 */
function matchesName(san: string, resolved: string): boolean {
  const pattern = san.toLowerCase();
  const name = resolved.toLowerCase().replace(/\.$/, "");
  return pattern.startsWith("*.") ? name.endsWith(pattern.slice(1)) : name === pattern;
}

/** Resolves to true as soon as one of the promises does, without waiting for the others. */
function isAny(results: readonly Promise<boolean>[]): Promise<boolean> {
  return new Promise((resolve) => {
    for (const result of results) result.then((isTrue) => isTrue && resolve(true));
    Promise.all(results).then(() => resolve(false));
  });
}

/** Treats a failed lookup as one without results. */
function orEmpty(lookup: Promise<string[]>): Promise<string[]> {
  return lookup.catch(() => []);
}

const NAME = /(DNS|IP Address|[A-Za-z ]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/g;

/** Returns the SANs of one kind. Node writes those that contain special characters as JSON strings. */
export function namesOf(certificate: X509Certificate, kind: "DNS" | "IP Address"): string[] {
  const names: string[] = [];
  for (const [, found, name] of (certificate.subjectAltName ?? "").matchAll(NAME)) {
    if (found === kind) names.push(name.startsWith('"') ? String(JSON.parse(name)) : name);
  }
  return names;
}
