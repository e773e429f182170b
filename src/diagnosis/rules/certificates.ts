// The rules by which `etcdctl doctor` and the web console detect TLS problems: certificates that have expired
// or soon will, a wrong CA, and a peer port that trusts the clients' CA.

import { duration } from "#text";
import { type ParamsOf, PEER_TLS_FILES } from "../causes.js";
import { certificatesOf, figureOf, type MemberFacts } from "../facts.js";
import type { Situation } from "../situation.js";
import { namesOf } from "../texts.js";
import { mismatchedPeers, tlsFailureOf } from "../tls-failures.js";
import type { Match, Rules } from "./rule.js";

const DAY_MS = 86_400_000;
const WARNING_MS = 30 * DAY_MS;
const CRITICAL_MS = 7 * DAY_MS;

export const CERTIFICATE_RULES = {
  EtcdCertificateExpired: (situation) => [
    // A member with an expired server certificate cannot be scraped: the failed handshake is the evidence.
    ...situation.silent
      .filter((member) => tlsFailureOf(member) === "expired")
      .map((member) => ({ params: paramsOf("server", "certificate"), member })),
    ...allCertificates(situation).filter(({ leftMs }) => leftMs <= 0),
  ],

  EtcdWrongCA: ({ withWrongPeerCA, members, silent }) => [
    ...withWrongPeerCA.map((member) => {
      const problem = `its TLS handshakes with ${namesOf(mismatchedPeers(member, members))} fail`;
      return { params: { problem, files: PEER_TLS_FILES }, member };
    }),
    ...silent.flatMap(mismatchWithObserver),
  ],

  EtcdCertificateEnds: (situation) =>
    allCertificates(situation)
      .filter(({ leftMs }) => leftMs > 0 && leftMs < WARNING_MS)
      .map(({ params, member, leftMs }) => ({
        params: { ...params, left: duration(leftMs / 1000) },
        member,
        severity: leftMs < CRITICAL_MS ? "critical" : "warning",
      })),

  EtcdSharedCA: ({ responding }) =>
    responding
      .filter((member) => figureOf(member, "etcd_certificate_peer_port_accepts_clients") === 1)
      .map((member) => ({ params: {}, member })),
} satisfies Rules;

function mismatchWithObserver(member: MemberFacts): Match<ParamsOf<"EtcdWrongCA">>[] {
  const failure = tlsFailureOf(member);
  if (failure === "untrusted") {
    const problem = "its server certificate is signed by a CA that this client does not trust";
    return [{ params: { problem, files: "the member's --cert-file with this client's --cacert" }, member }];
  }
  if (failure === "rejected") {
    const problem = "it rejects this client's certificate, which may also be missing or expired";
    return [
      { params: { problem, files: "the member's --trusted-ca-file with this client's --cert" }, member },
    ];
  }
  return [];
}

/** Every certificate of every responding member, with the time until it expires. */
function allCertificates({ responding, facts }: Situation) {
  return responding.flatMap((member) =>
    certificatesOf(member).map(({ side, kind, expiresMs }) => {
      return { params: paramsOf(side, kind), member, leftMs: expiresMs - facts.nowMs };
    }),
  );
}

/** Translates the labels of the expiry metric into a description of the file, and the flag that names it. */
function paramsOf(side: string, kind: string): { side: string; kind: string; flag: string } {
  const prefix = side === "server" ? "--" : `--${side}-`;
  return kind === "authority"
    ? { side, kind: "CA certificate", flag: `${prefix}trusted-ca-file` }
    : { side, kind: "certificate", flag: `${prefix}cert-file` };
}
