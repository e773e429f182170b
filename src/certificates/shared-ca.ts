// Exports a metric that shows whether the peer port trusts a CA of the client port, and so accepts the
// certificates of clients. That is a security risk, because RBAC does not apply at the peer port. `etcdctl
// doctor`, the web console and a Prometheus alert report such a member.

import type { Metrics } from "#server";
import type { ServerCertificates } from "./certificates.js";

export function registerSharedCa(metrics: Metrics, { clients, peers }: ServerCertificates): void {
  const help =
    "1 if the peer port uses mTLS and accepts any certificate from a CA of the client port, otherwise 0.";
  const samples = () => {
    if (clients === undefined) return [];
    return [{ labels: {}, value: Number(peers?.rules.acceptsClientsOf(clients.rules) === true) }];
  };
  metrics.add({ gauges: [["etcd_certificate_peer_port_accepts_clients", help, samples]] });
}
