// The complete list of the `etcd` command's flags: one for each setting in #config, plus --config-file,
// --version, and the obsolete flags that etcd accepts and ignores.

import { type Rows, SETTINGS } from "#config";
import { type EtcdFlag, flagsOf } from "./flag-row.js";

const META: Rows = {
  "--config-file": [
    "config-file",
    "string",
    "",
    "Reads the configuration from this file, ignoring other flags and environment variables.",
    { inFile: "" },
  ],
  "--version": ["version", "bool", false, "Prints the version and exits.", { inFile: "" }],
};

/** Flags of old releases that etcd still accepts with any value. */
const IGNORED = [
  "cluster-active-size",
  "cluster-remove-delay",
  "cluster-sync-interval",
  "config",
  "force",
  "max-result-buffer",
  "max-retry-attempts",
  "peer-heartbeat-interval",
  "peer-election-timeout",
  "retry-interval",
  "snapshot",
  "v",
  "vv",
  "test.coverprofile",
  "test.outputdir",
].map((name) => [`--${name}`, [name, "bool", false, "", { inFile: "" }]] as const);

export const ETCD_FLAGS: readonly EtcdFlag[] = [
  ...Object.entries(SETTINGS).flatMap(([group, rows]) => flagsOf(group, rows)),
  ...flagsOf("Meta", META),
  ...flagsOf("Ignored", Object.fromEntries(IGNORED)).map((flag) => ({ ...flag, parse: () => true })),
];
