// The test-cluster module implements `Etcd.cluster`, a cluster in one process whose members can be killed,
// frozen and partitioned. It is given a function that starts a member.

export { CLUSTER_OPTIONS, type ClusterOptions, EtcdCluster } from "./cluster.js";
