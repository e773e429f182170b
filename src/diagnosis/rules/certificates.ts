// Rules about TLS certificates and their CAs.

import { certificatesOf } from "../facts.js";
import type { Situation } from "../situation.js";
import { duration } from "../texts.js";
import type { Rules } from "./rule.js";

const DAY_MS = 86_400_000;
const WARNING_MS = 30 * DAY_MS;
const CRITICAL_MS = 7 * DAY_MS;

export const CERTIFICATE_RULES = {
  EtcdCertificateExpired: (situation) => [
    // A member with an expired server certificate cannot be scraped: the failed handshake is the evidence.
    ...situation.silent
      .filter((member) => situation.hasExpired(member))
      .map((member) => ({ params: paramsOf("server", "certificate"), member })),
    ...allCertificates(situation).filter(({ leftMs }) => leftMs <= 0),
  ],

  EtcdCertificateEnds: (situation) =>
    allCertificates(situation)
      .filter(({ leftMs }) => leftMs > 0 && leftMs < WARNING_MS)
      .map(({ params, member, leftMs }) => ({
        params: { ...params, left: duration(leftMs / 1000) },
        member,
        severity: leftMs < CRITICAL_MS ? "critical" : "warning",
      })),
} satisfies Rules;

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
