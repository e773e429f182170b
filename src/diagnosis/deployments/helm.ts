// The remedies for the pods of our Helm chart. Their settings and certificates come from the release, they have
// no shell, and the kubelet restarts a member that is stopped, so the procedures for machines do not work there.

import { FIND_RIGHT_DATA, type Texts } from "../causes.js";
import { type Remedies, settingRemedies } from "./remedies.js";

const LOST_VOLUME = "docs/helm-recovery.md#a-lost-volume";
const CERTIFICATES = "docs/helm.md#certificates";
const RESIZE = "docs/helm.md#resize";

const upgrade = (values: string): string => `helm upgrade RELEASE CHART --reuse-values --set ${values}`;

const renew = (): Pick<Texts, "remedy" | "section"> => ({
  remedy:
    "renew it in its Secret: for a generated certificate, delete the Secret and run helm upgrade; with cert-manager, check the Certificate; otherwise update the Secret. A CA needs a rotation instead. The member reloads the files without a restart",
  section: CERTIFICATES,
});

export const HELM_REMEDIES: Remedies = {
  ...settingRemedies(
    (variables) => `To change that setting, run ${upgrade(variables.map((one) => `env.${one}`).join())}`,
  ),
  EtcdNoQuorum: ({ survivor, index }) => ({
    remedy:
      "find out why those pods do not run (kubectl describe pod, kubectl logs). If their volumes come back, the cluster recovers by itself. Only if they are permanently lost, " +
      (survivor === ""
        ? "find the pod with the most data (etcdctl check survivor, in any pod)"
        : `compare the commit indexes of all pods with etcdctl check survivor (${survivor} has ${index}), choose the highest as the survivor`) +
      `, and follow the guide, which begins the recovery with ${upgrade("survivor=POD")}. Without a survivor, restore a backup`,
    section: "docs/helm-recovery.md#lost-quorum",
  }),
  EtcdMemberDown: () => ({
    remedy:
      "find out why its pod does not run (kubectl describe pod, kubectl logs). Only if its volume is lost or corrupt, replace the claim as the guide shows, and the member rejoins by itself",
    section: LOST_VOLUME,
  }),
  EtcdMemberUnstarted: ({ peerUrl }) => ({
    remedy: `check that its pod runs, and read its log (kubectl logs). Network policies must let the leader connect to ${peerUrl}`,
    section: RESIZE,
  }),
  EtcdCorrupt: () => ({
    remedy: `${FIND_RIGHT_DATA}. Only if this member is the wrong one, replace its claim as the guide shows, which retains the volume. Then run etcdctl alarm disarm`,
    section: "docs/helm-recovery.md#the-corrupt-alarm",
  }),
  EtcdFilesLost: () => ({
    remedy:
      "do not restart it. Save a snapshot through kubectl port-forward, because one that is saved in the pod stays on its volume. Then replace its claim as the guide shows",
    section: LOST_VOLUME,
  }),
  EtcdDiskFull: () => ({
    remedy: "grow the volumes as the guide shows; the member then recovers automatically",
    section: "docs/helm.md#growing-the-volumes",
  }),
  EtcdDiskNearlyFull: () => ({
    remedy: "grow the volumes as the guide shows",
    section: "docs/helm.md#growing-the-volumes",
  }),
  EtcdInodesExhausted: () => ({
    remedy:
      "grow the volumes as the guide shows. If other pods share the file system, find their files on the node (df -i, du --inodes -x)",
    section: "docs/helm.md#growing-the-volumes",
  }),
  EtcdSlowLog: () => ({ remedy: "find what else uses that disk, or give the volumes a faster one" }),
  EtcdSlowDatabase: () => ({ remedy: "find what else uses that disk, or give the volumes a faster one" }),
  EtcdCertificateExpired: renew,
  EtcdCertificateEnds: renew,
  EtcdWrongCA: ({ files }) => ({
    remedy: `compare ${files}, and correct the Secret that has the wrong file; members reload it without a restart`,
  }),
  EtcdSharedCA: () => ({
    remedy: "give the Secret of tls.peer.secretName a CA of its own, by a rotation",
    section: CERTIFICATES,
  }),
  EtcdEvenSize: () => ({
    remedy: `choose an odd number with ${upgrade("replicas=NUMBER")}`,
    section: RESIZE,
  }),
  EtcdVersionsDiffer: () => ({
    remedy:
      "let the rollout finish (kubectl rollout status). With updateStrategy=OnDelete, delete the remaining pods one at a time",
    section: "docs/helm.md#upgrade",
  }),
  EtcdFileDescriptors: () => ({
    remedy: "find the client that leaks connections, or raise the limit in the node's container runtime",
  }),
  EtcdClock: () => ({ remedy: "enable NTP on its node" }),
  EtcdOwnClock: () => ({ remedy: "enable NTP on this machine or, if this is a pod, on its node" }),
  EtcdKeysFillMemory: (_, { remedy }) => ({
    remedy: `${remedy}. To raise the limit, run ${upgrade("resources.limits.memory=SIZE")}`,
  }),
  EtcdMemoryPressure: (_, { remedy }) => ({
    remedy: `${remedy}. To raise the limit, run ${upgrade("resources.limits.memory=SIZE")}`,
  }),
};
