// The remedies for machines that `etcdutl setup` has installed. The administrator's directory describes them, so
// a change begins there: its script rejects a file that was edited on a machine.

import type { ParamsOf } from "../causes.js";
import { AUTO_JOIN_REMEDIES } from "./auto-join.js";
import { type Remedies, settingRemedies } from "./remedies.js";

const AS_ADMINISTRATOR = "on the administrator's machine";
const APPLY = "etcdutl apply";
const APPLY_PACKAGE = `${APPLY} --package FILE.deb`;
const ROTATE = `rotate the CA ${AS_ADMINISTRATOR}. After each step of etcdctl certificates, run etcdutl setup and ${APPLY}`;

const renew = ({ kind }: ParamsOf<"EtcdCertificateExpired">): { remedy: string } => ({
  // In an alert, the kind is a template.
  remedy:
    kind === "CA certificate"
      ? ROTATE
      : `${AS_ADMINISTRATOR}, run etcdctl certificates --dir etcd-cluster/admin renew, then etcdutl setup, and then ${APPLY}${kind === "certificate" ? "" : ". A CA needs a rotation instead"}`,
});

export const SETUP_REMEDIES: Remedies = {
  ...settingRemedies(
    (variables) =>
      `To change that setting, run etcdutl setup ${variables.map((one) => `--env ${one}`).join(" ")} ${AS_ADMINISTRATOR}, and then ${APPLY}`,
  ),
  EtcdCorrupt: AUTO_JOIN_REMEDIES.EtcdCorrupt,
  EtcdNoQuorum: ({ survivor, index, role }, general) => {
    if (survivor === "" || role === "standby") return general;
    return {
      remedy: `restart the members that are down (systemctl restart etcd). Only if they are permanently lost, recover from ${survivor}, which has the highest Raft index (${index}): make sure that the others stay stopped, and on its machine run systemctl stop etcd, etcdutl recover --config-file /etc/default/etcd and systemctl start etcd. Then install the rebuilt machines with ${APPLY_PACKAGE}`,
    };
  },
  EtcdMemberDown: () => ({
    ...AUTO_JOIN_REMEDIES.EtcdMemberDown(),
    remedy: `read its log (journalctl -u etcd), and restart it (systemctl restart etcd). With an empty disk it rejoins by itself. If its machine was rebuilt, run ${APPLY_PACKAGE} ${AS_ADMINISTRATOR}`,
  }),
  EtcdMemberUnstarted: ({ peerUrl }) => ({
    remedy: `run ${APPLY} ${AS_ADMINISTRATOR}, which finishes an interrupted change. If the member is running, check the firewall: the leader must be able to connect to ${peerUrl}`,
  }),
  EtcdStandbyBehind: () => ({
    remedy: `check that it runs, its disk, and the link between the sites. It then catches up by itself. If it has lost its data, run ${APPLY_PACKAGE} ${AS_ADMINISTRATOR}`,
  }),
  EtcdCertificateExpired: renew,
  EtcdCertificateEnds: renew,
  EtcdWrongCA: ({ files }) => ({
    remedy: `compare ${files}. If the member has the wrong file, run etcdutl setup and then ${APPLY} ${AS_ADMINISTRATOR}`,
  }),
  EtcdEvenSize: () => ({
    remedy: `${AS_ADMINISTRATOR}, give etcdutl setup one more machine or remove one with --remove NAME, and then run ${APPLY}`,
  }),
  EtcdVersionsDiffer: () => ({ remedy: `finish the upgrade with ${APPLY_PACKAGE} ${AS_ADMINISTRATOR}` }),
};
