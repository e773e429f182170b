// Recognizes TLS failures for `etcdctl doctor`, and decides which member is at fault for one between peers.
// Both ends of such a link see the failure, so the fault is attributed by looking at how each end gets on
// with the rest of the cluster.

import { figureOf, type MemberFacts, samplesOf } from "./facts.js";

/**
 * Why the observer could not establish TLS with a member:
 * - expired: the member's certificate has expired
 * - untrusted: the member's certificate is signed by a CA that the observer does not trust
 * - rejected: the member does not accept the observer's certificate
 * - address: the observer used the wrong scheme, or a host for which the member's certificate is not valid
 */
export type TlsFailure = "expired" | "untrusted" | "rejected" | "address";

/** Each pattern covers the messages of both OpenSSL and Go, because observers report either. */
const PATTERNS: readonly (readonly [TlsFailure, RegExp])[] = [
  // This is how our members reject a client. It comes first, because the rest of the message is about the
  // client.
  ["rejected", /^HTTP status 401: .*certificate/],
  ["expired", /certificate has expired|CERT_HAS_EXPIRED/],
  [
    "untrusted",
    /unknown authority|unable to verify the first|issuer certificate|self.signed|signature failure/,
  ],
  ["rejected", /unknown ca\b|unknown certificate|(bad|expired) certificate|certificate (required|expired)/],
  ["address", /does not match certificate|certificate is valid for|expects TLS|wrong version number/],
];

/** Undefined if the member responded, or failed for another reason than TLS. */
export function tlsFailureOf({ failure }: Pick<MemberFacts, "failure">): TlsFailure | undefined {
  return PATTERNS.find(([, pattern]) => pattern.test(failure))?.[0];
}

/** The members with which `member` cannot establish TLS, according to either end. */
export function mismatchedPeers(member: MemberFacts, members: readonly MemberFacts[]): MemberFacts[] {
  return members.filter((other) => reportsMismatch(member, other) || reportsMismatch(other, member));
}

/**
 * The members that are at fault for a TLS failure between peers. Of the two ends of a link, that is the one
 * without a leader, or else the one with more failing links. If nothing distinguishes them, it is both.
 */
export function withWrongPeerCA(members: readonly MemberFacts[]): MemberFacts[] {
  const suspicion = (member: MemberFacts): number => {
    const hasLeader = figureOf(member, "etcd_server_has_leader") === 1;
    return (hasLeader ? 0 : members.length) + mismatchedPeers(member, members).length;
  };
  return members.filter((member) =>
    mismatchedPeers(member, members).some((other) => suspicion(member) >= suspicion(other)),
  );
}

function reportsMismatch(from: MemberFacts, to: MemberFacts): boolean {
  const samples = samplesOf(from, "etcd_network_peer_certificate_mismatch");
  return samples.some(({ labels, value }) => labels.Remote === to.id && value === 1);
}
