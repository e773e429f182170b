// The flags that every etcdctl command accepts, for endpoints, timeouts, TLS, credentials and the output
// format. Their names and descriptions are etcd's. `etcdctl options` lists them, and the help of individual
// commands omits them.

import { type Flag, flag, parseEndpoints, SECOND } from "../flags/index.js";
import { FORMATS } from "../print/index.js";

// biome-ignore format: a table, one flag a line
const FLAGS: readonly Flag[] = [
  flag("endpoints", ["127.0.0.1:2379"], "gRPC endpoints", { parse: parseEndpoints }),
  flag("debug", false, "enable client-side debug logging"),
  flag("write-out", "simple", "set the output format (fields, json, protobuf, simple, table)", { short: "w", values: FORMATS }),
  flag("hex", false, "print byte strings as hex encoded strings"),
  flag("dial-timeout", 2 * SECOND, "dial timeout for client connections", { type: "duration" }),
  flag("command-timeout", 5 * SECOND, "timeout for short running command (excluding dial timeout)", { type: "duration" }),
  flag("keepalive-time", 2 * SECOND, "keepalive time for client connections", { type: "duration" }),
  flag("keepalive-timeout", 6 * SECOND, "keepalive timeout for client connections", { type: "duration" }),
  flag("max-request-bytes", 0, "client-side request send limit in bytes (if 0, it defaults to 2.0 MiB (2 * 1024 * 1024).)"),
  flag("max-recv-bytes", 0, 'client-side response receive limit in bytes (if 0, it defaults to "math.MaxInt32")'),
  flag("insecure-transport", true, "disable transport security for client connections"),
  flag("insecure-discovery", true, "accept insecure SRV records describing cluster endpoints"),
  flag("insecure-skip-tls-verify", false, "skip server certificate verification (CAUTION: this option should be enabled only for testing purposes)"),
  flag("cert", "", "identify secure client using this TLS certificate file"),
  flag("key", "", "identify secure client using this TLS key file"),
  flag("cacert", "", "verify certificates of TLS-enabled secure servers using this CA bundle"),
  flag("auth-jwt-token", "", "JWT token used for authentication (if this option is used, --user and --password should not be set)"),
  flag("user", "", "username[:password] for authentication (prompt if password is not supplied)"),
  flag("password", "", "password for authentication (if this option is used, --user option shouldn't include password)"),
  flag("discovery-srv", "", "domain name to query for SRV records describing cluster endpoints", { short: "d" }),
  flag("discovery-srv-name", "", "service name to query when using DNS discovery"),
];

export const GLOBAL_FLAGS: readonly Flag[] = FLAGS.map((flag) => ({ ...flag, hidden: true }));
