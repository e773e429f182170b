// Computes the settings file of each machine, which becomes its /etc/default/etcd. A file that exists belongs
// to the operator: only the list of members, the variables of --env and a former standby's role are changed in it.
// A new member inherits whatever the existing ones have in common, such as the token or the credentials for S3.

import { isIP } from "node:net";
import { badArgs, bracketed } from "#base";
import { parseArguments } from "../../etcd/arguments.js";
import { environmentFile, type Variables } from "../../etcdctl/takeover/unit-syntax.js";
import type { Machine } from "./request.js";

export interface Request {
  readonly machines: readonly Machine[];
  /** The variable for --backups, which a repeated command may omit. */
  readonly backups: Variables;
  readonly extra: Variables;
  /** The token of a cluster that has no settings yet. */
  readonly token: string;
}

export interface Member extends Machine {
  readonly settings: string;
  readonly variables: Variables;
  readonly isNew: boolean;
  /** Whether its existing settings have changed. */
  readonly needsRestart: boolean;
}

const STANDBY_COMMENT = '# A standby can start once "etcdctl member add --standby" has added it.';
const VOTER_COMMENT =
  "# The listed members form the cluster, and one that has lost its data rejoins by itself.";

const NOT_INHERITED = /^ETCD_(NAME|.*_URLS|.*(CERT|KEY)_FILE|AUTO_JOIN|INITIAL_CLUSTER(_STATE)?|FORCE_.*)$/;

/**
 * @param existing the text of the settings files that exist, by the member's name
 * @throws ExitError if one contradicts the request, or if etcd would reject a result
 */
export function planMembers(request: Request, existing: ReadonlyMap<string, string>): Member[] {
  const { machines, backups, extra, token } = request;
  const voters = machines.flatMap(({ name, isStandby }) => (isStandby ? [] : (existing.get(name) ?? [])));
  const inherited = inCommon((voters.length > 0 ? voters : [...existing.values()]).map(environmentFile));
  const shared = { ETCD_INITIAL_CLUSTER_TOKEN: token, ...inherited, ...backups };
  const drafts = machines.map((machine) => {
    const old = existing.get(machine.name);
    if (old !== undefined) requireConsistent(machine, environmentFile(old), backups, existing.size === 1);
    else if (!("ETCD_BACKUP_DIR" in shared || "ETCD_BACKUP_URL" in shared))
      throw badArgs(
        "--backups is required: give a shared directory or s3://BUCKET/PREFIX. By their backups, rebuilt machines know that they must not start an empty cluster",
      );
    const text = old === undefined ? withVariables(template(machine), shared) : withRole(old, machine);
    return {
      machine,
      text,
      entries: peerUrlsIn(environmentFile(text)).map((url) => `${machine.name}=${url}`),
    };
  });
  return drafts.map(({ machine, text }) => {
    const list = drafts.flatMap((other) =>
      other.machine.isStandby && !machine.isStandby ? [] : other.entries,
    );
    const settings = withVariables(text, { ...extra, ETCD_INITIAL_CLUSTER: list.join() });
    const variables = environmentFile(settings);
    const parsed = parseArguments([], { ...variables, JOURNAL_STREAM: "set by systemd" }, "");
    if (parsed.kind === "invalid")
      throw badArgs(`etcd would reject ${machine.name}/etcd.env: ${parsed.reason}`);
    const isNew = !existing.has(machine.name);
    const needsRestart = !isNew && settings !== existing.get(machine.name);
    return { ...machine, settings, variables, isNew, needsRestart };
  });
}

function template({ name, hosts: [host], isStandby }: Machine): string {
  const address = bracketed(host);
  // A member cannot listen on a host name. The wildcard covers IPv6 too.
  const listen = isIP(host) === 0 ? "0.0.0.0" : address;
  const joining = isStandby
    ? `${STANDBY_COMMENT}\nETCD_INITIAL_CLUSTER_STATE=existing`
    : `${VOTER_COMMENT}\nETCD_AUTO_JOIN=true`;
  return `# The settings of etcd.service. Edit the administrator's copy, ${name}/etcd.env, and install it again.
ETCD_NAME=${name}
ETCD_DATA_DIR=/var/lib/etcd/default

${joining}
ETCD_INITIAL_CLUSTER=
ETCD_INITIAL_CLUSTER_TOKEN=
# This allows for a standby and a rejoining member at the same time.
ETCD_MAX_LEARNERS=2

# Clients need a certificate of the main CA.
ETCD_LISTEN_CLIENT_URLS=https://${listen}:2379
ETCD_ADVERTISE_CLIENT_URLS=https://${address}:2379
ETCD_CERT_FILE=/etc/etcd/${name}.pem
ETCD_KEY_FILE=/etc/etcd/${name}.key
ETCD_TRUSTED_CA_FILE=/etc/etcd/ca.pem
ETCD_CLIENT_CERT_AUTH=true

# Other members need a certificate of the peer CA.
ETCD_LISTEN_PEER_URLS=https://${listen}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://${address}:2380
ETCD_PEER_CERT_FILE=/etc/etcd/${name}.peer.pem
ETCD_PEER_KEY_FILE=/etc/etcd/${name}.peer.key
ETCD_PEER_TRUSTED_CA_FILE=/etc/etcd/ca.peer.pem
ETCD_PEER_CLIENT_CERT_AUTH=true

# Metrics and health checks need no certificate.
ETCD_LISTEN_METRICS_URLS=http://${listen}:2381

# The database keeps an hour of history, and the backups keep every write for 23 hours.
ETCD_AUTO_COMPACTION_RETENTION=1h
ETCD_BACKUP_CONTINUOUS=true
`;
}

function isOfStandby(variables: Variables): boolean {
  return variables["ETCD_INITIAL_CLUSTER_STATE"] === "existing" && !("ETCD_AUTO_JOIN" in variables);
}

/** Turns the settings of a standby that has taken over into those of a voter. */
function withRole(text: string, { isStandby }: Machine): string {
  if (isStandby || !isOfStandby(environmentFile(text))) return text;
  return text
    .replace(STANDBY_COMMENT, VOTER_COMMENT)
    .replace(/^[ \t]*ETCD_INITIAL_CLUSTER_STATE[ \t]*=.*/gm, "ETCD_AUTO_JOIN=true");
}

/** @param isOnlyFile whether no other machine has settings, so that deleting these would lose the token */
function requireConsistent(
  { name, hosts, isStandby }: Machine,
  old: Variables,
  backups: Variables,
  isOnlyFile: boolean,
): void {
  const conflict = (what: string): Error =>
    badArgs(
      `${name}/etcd.env ${what}. Correct the command or that file${isOnlyFile ? "" : ", or delete the file to get a new one"}`,
    );
  if (old["ETCD_NAME"] !== name) throw conflict(`does not set ETCD_NAME=${name}`);
  if (!peerUrlsIn(old).some((url) => url.includes(`//${bracketed(hosts[0])}:`)))
    throw conflict(`has another address than ${hosts[0]}`);
  if (isStandby && !isOfStandby(old)) throw conflict("is that of a voter");
  // While the main site has settings, the operator may only have forgotten the flag.
  if (!isStandby && isOfStandby(old) && !isOnlyFile)
    throw badArgs(
      `${name} is a standby: give it with --standby. If it has taken over, first move the other machines' directories out of --dir`,
    );
  // A standby's site may have a location of its own.
  if (!isStandby && Object.entries(backups).some(([variable, value]) => old[variable] !== value))
    throw conflict("has another backup location than --backups");
}

export function peerUrlsIn(variables: Variables): string[] {
  return variables["ETCD_INITIAL_ADVERTISE_PEER_URLS"]?.split(/\s*,\s*/) ?? [];
}

function inCommon([first = {}, ...others]: readonly Variables[]): Variables {
  const common = Object.entries(first).filter(([name, value]) => others.every((one) => one[name] === value));
  return Object.fromEntries(common.filter(([name]) => !NOT_INHERITED.test(name)));
}

/** Replaces or appends the assignments whose values differ, and keeps the rest of the text. */
function withVariables(text: string, variables: Variables): string {
  const current = environmentFile(text);
  const newline = text.includes("\r\n") ? "\r\n" : "\n";
  let result = text;
  for (const [name, value] of Object.entries(variables)) {
    if (current[name] === value) continue;
    const line = `${name}=${/[\s"'`$\\;&|<>()]/.test(value) ? `"${value.replace(/["`$\\]/g, "\\$&")}"` : value}`;
    const assignment = String.raw`^[ \t]*${name}[ \t]*=[ \t]*("(\\.|[^"\\])*"|'[^']*')?(\\\r\n|\\.|[^\r\n])*`;
    if (name in current) result = result.replace(new RegExp(assignment, "gms"), () => line);
    else result += (result.endsWith("\n") ? "" : newline) + line + newline;
  }
  return result;
}
