// The metrics about a member's certificates, which `etcdctl doctor`, the web console and Prometheus alerts read.
// One shows whether the peer port trusts a CA of the client port, and so accepts the certificates of clients.
// That is a security risk, because RBAC does not apply at the peer port.

import type { MetricRows } from "#server";
import type { ServerCertificates } from "./certificates.js";

const EXPIRY_HELP = "When the certificate of this side, or its CA, expires, in Unix seconds.";
const SHARED_CA_HELP =
  "1 if the peer port uses mTLS and accepts any certificate from a CA of the client port, otherwise 0.";

export function certificateMetrics({ clients, peers }: ServerCertificates): MetricRows {
  const expiries = () => {
    const [own, between] = [clients, peers].map((side) => (side?.isVerified ? side.expiry : undefined));
    const all = [
      ["server", "certificate", own?.certificate],
      ["server", "authority", own?.authority],
      ["client", "certificate", own?.clientCertificate],
      ["peer", "certificate", earlier(between?.certificate, between?.clientCertificate)],
      ["peer", "authority", between?.authority],
    ] as const;
    return all.flatMap(([side, kind, endsAt]) =>
      endsAt === undefined ? [] : [{ labels: { side, kind }, value: endsAt / 1000 }],
    );
  };
  const sharesCa = () => {
    if (clients === undefined) return [];
    return [{ labels: {}, value: Number(peers?.rules.acceptsClientsOf(clients.rules) === true) }];
  };
  return {
    gauges: [
      ["etcd_certificate_expiry_timestamp_seconds", EXPIRY_HELP, expiries],
      ["etcd_certificate_peer_port_accepts_clients", SHARED_CA_HELP, sharesCa],
    ],
  };
}

function earlier(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined || b === undefined ? (a ?? b) : Math.min(a, b);
}
