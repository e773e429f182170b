// Exports how the member is deployed, so that `etcdctl doctor`, the console and the alerts can give the remedies
// of that deployment.

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import type { EtcdConfig } from "#config";
import { DEPLOYMENT_METRIC, ownDeployment } from "#diagnosis";
import type { MetricRows } from "#server";

/** The install script of `etcdutl setup` leaves this list of its files beside the certificates. */
const INSTALLED_FILES = "installed.sha256";

export function deploymentMetric(config: EtcdConfig): MetricRows {
  const { certFile } = config.clientTls;
  const kind = ownDeployment({
    usesAutoJoin: config.autoJoin,
    peerUrls: config.initialAdvertisePeerUrls,
    isInstalledBySetup: certFile !== "" && existsSync(join(dirname(certFile), INSTALLED_FILES)),
  });
  const help = "How this member is deployed: helm, setup, auto-join or manual.";
  return { gauges: [[DEPLOYMENT_METRIC, help, () => [{ labels: { kind }, value: 1 }]]] };
}
