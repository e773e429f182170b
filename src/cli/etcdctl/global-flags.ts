// The flags that every etcdctl command accepts, for endpoints, timeouts, TLS, credentials and the output
// format. Their names and defaults are etcd's. `etcdctl options` lists them, and the help of individual
// commands omits them.

import { type Flag, flag, parseEndpoints, SECOND } from "../flags/index.js";
import { WRITE_OUT } from "../print/index.js";

// biome-ignore format: a table, one flag a line
const FLAGS: readonly Flag[] = [
  flag("endpoints", ["127.0.0.1:2379"], "client URLs or HOST:PORT addresses of the members, separated by commas", { parse: parseEndpoints }),
  flag("debug", false, "first print the values of these flags, including any password"),
  WRITE_OUT,
  flag("hex", false, "show keys and values in hexadecimal"),
  flag("dial-timeout", 2 * SECOND, "how long to wait for a connection", { type: "duration" }),
  flag("command-timeout", 5 * SECOND, "how long to wait for a response; watches and other commands that keep running have no limit", { type: "duration" }),
  flag("keepalive-time", 2 * SECOND, "ping a member after this long without data from it; at least 10s is used (0: never)", { type: "duration" }),
  flag("keepalive-timeout", 6 * SECOND, "close a connection whose ping gets no response within this time", { type: "duration" }),
  flag("max-request-bytes", 0, "size of the largest request to send (0: 2 MiB)"),
  flag("max-recv-bytes", 0, "size of the largest response to accept (0: 2 GiB)"),
  flag("insecure-transport", true, "connect without TLS, unless an https URL or another flag asks for it"),
  flag("insecure-discovery", true, "also use the http endpoints that --discovery-srv finds; if false, certificates must be valid for that domain"),
  flag("insecure-skip-tls-verify", false, "trust any server certificate, which lets anyone impersonate a member"),
  flag("cert", "", "file with the client certificate to present"),
  flag("key", "", "file with the private key of --cert"),
  flag("cacert", "", "file with the CAs that sign the members' certificates (default: the system's CAs)"),
  flag("auth-jwt-token", "", "send this JSON Web Token instead of logging in; --user and --password are then ignored"),
  flag("user", "", "log in as NAME or NAME:PASSWORD; a missing password is prompted for"),
  flag("password", "", "password of --user, whose whole value is then the name"),
  flag("discovery-srv", "", "find the endpoints in the DNS SRV records of this domain", { short: "d" }),
  flag("discovery-srv-name", "", "suffix of the service name in the SRV records of --discovery-srv"),
];

export const GLOBAL_FLAGS: readonly Flag[] = FLAGS.map((flag) => ({ ...flag, hidden: true }));
