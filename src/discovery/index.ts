// The discovery module lets the members of a new cluster find each other without --initial-cluster, through
// another etcd cluster or through DNS SRV records.

export { discoverCluster } from "./discovery.js";
