// The flags that choose between the histories and clusters at one backup location.

import { type Flag, flag } from "./flag.js";

export const HISTORY: Flag = flag(
  "history",
  "",
  'use only this history of the backups, as "etcdctl backup list" shows it',
);

export const CLUSTER_ID: Flag = flag("cluster-id", "", "use only the backups of this cluster (ID in hex)");
