// `etcdutl adopt`, which writes a setup directory for a cluster that runs already. It changes no machine:
// `etcdutl apply` then replaces the members.

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ClientCluster, fileChecksums, type Origin, peerUrlsIn, SETTINGS_FILE, type Serving } from "#apply";
import { badArgs, ExitCode, ExitError, errorText, hexId, splitAddresses } from "#base";
import { AUTHORITY_DAYS, CertificateDirectory } from "#ca";
import { allOrNothing } from "#storage";
import { shellWord } from "#text";
import type { CommandBody } from "../../command/command.js";
import { flag } from "../../flags/index.js";
import { environmentFile } from "../../systemd/syntax.js";
import { detourThrough, SshMachine } from "../apply/ssh-machine.js";
import type { Context } from "../context.js";
import { commandFor, DEFAULT_DIRECTORY } from "../setup/apply-script.js";
import { writeSetup } from "../setup/command.js";
import { Description, LOGIN, loginOf, ORIGINS } from "../setup/description.js";
import { emptyDirectory, storeFiles } from "../setup/new-directory.js";
import { backupVariables, LOOPBACK, namedMachines } from "../setup/request.js";
import { hostOfUrl } from "../setup/settings.js";
import { type Discovered, discover } from "./discovery.js";
import { translate } from "./translation.js";

const TIMEOUT_MS = 60_000;

interface Candidate extends Discovered {
  readonly name: string;
  /** The address in its peer URL. */
  readonly host: string;
  /** As the operator has typed it. */
  readonly sshName: string;
  readonly clientUrl: string;
  readonly machine: SshMachine;
}

export const ADOPT: CommandBody<Context> = {
  args: "<host>...",
  long: `Reads over ssh how these machines run their etcd, and writes a directory of "etcdutl setup" for that cluster. Name all
members. It changes none of them. "etcdutl apply --package FILE" then replaces one member at a time by etcd-ts, with
the same names, URLs, certificates, users and settings. "etcdutl apply --back" undoes that.

The members must run as etcd.service on machines with dpkg.
`,
  example: `  etcdutl adopt db1 db2 db3 --backups /mnt/backups/etcd
  ETCDCTL_USER=root:PASSWORD etcdutl adopt db1 db2 db3 --backups s3://bucket/etcd --env AWS_REGION=eu-west-1`,
  // biome-ignore format: a table, one flag a line
  flags: [
    flag("backups", "", "directory that all machines mount, or s3://BUCKET/PREFIX (required)"),
    flag("env", [], "further variable for all members, as NAME=VALUE, or NAME to copy it from this shell (may be repeated)", { parse: (text: string) => [text] }),
    flag("cert", "", "an administrator's client certificate (default: ETCDCTL_CERT, or that of the first member)"),
    flag("key", "", "the key of --cert (default: ETCDCTL_KEY)"),
    flag("cacert", "", "the CA of the members' certificates, if their settings name none (default: ETCDCTL_CACERT)"),
    flag("etcd-user", "", "NAME:PASSWORD of a user with the role root, if no certificate identifies one (default: ETCDCTL_USER and ETCDCTL_PASSWORD)"),
    flag("ca-key", "", "the CA's key, which is needed only to issue certificates"),
    flag("dir", DEFAULT_DIRECTORY, "directory to write to, which must not exist or be empty"),
    flag("user", "", "user for ssh, who must be root or able to run sudo without a password (default: ssh's User, or root)"),
    flag("accept-new-hosts", false, "trust and remember the host keys that ssh does not know yet"),
  ],
  run: adopt,
};

async function adopt(context: Context): Promise<undefined> {
  const { args, flags, streams } = context;
  const root = emptyDirectory(flags.text("dir"));
  const hosts = args.flatMap((arg) => arg.match(/[^\s,]+/g) ?? []);
  if (hosts.length === 0 || hosts.some((host) => !/^[\w:][\w.:-]*$/.test(host)))
    throw badArgs("name the machines of all members by their host names or addresses, such as db1 db2 db3");
  if (flags.text("backups") === "")
    throw badArgs("--backups is required: give a shared directory or s3://BUCKET/PREFIX");
  const login = { user: flags.text("user") || undefined, acceptsNewHosts: flags.bool("accept-new-hosts") };
  if (login.user?.startsWith("-")) throw badArgs(`--user expects a user's name, not ${login.user}`);
  const given = {
    ...credentialsOf(context),
    backups: backupVariables(flags.text("backups").trim()),
    token: randomBytes(8).toString("hex"),
  };

  const options = { login, files: undefined, packageFile: undefined, author: "", timeoutMs: TIMEOUT_MS };
  const machines = hosts.map(
    (host) => new SshMachine({ ...options, name: host, host, print: streams.err, printError: streams.err }),
  );
  try {
    const candidates: Candidate[] = [];
    for (const [i, machine] of machines.entries()) candidates.push(await candidateAt(hosts[i], machine));
    const files = await explained("", async () => translate(requireAlike(candidates), given));
    if (given.login !== undefined) files.set(LOGIN, Buffer.from(`${given.login}\n`).toString("latin1"));
    const created = existsSync(root)
      ? ["admin", "apply.sh", ".gitattributes", ...candidates.map(({ name }) => name)]
      : [""];
    await allOrNothing(
      created.map((name) => join(root, name)),
      () => write(context, candidates, files),
    );
  } finally {
    await Promise.all(machines.map((machine) => machine.close()));
  }
  streams.out(`Wrote ${shellWord(root)}, and changed no machine. Keep it secret and back it up, because it has the members' keys.
To replace the members, run:
  ${commandFor("apply", root)}${login.user ? ` --user ${shellWord(login.user)}` : ""} --package etcd-ts_VERSION_ARCH.deb
`);
}

function credentialsOf({
  flags,
}: Context): Record<"ca" | "cert" | "key" | "caKey" | "login", string | undefined> {
  const [ca, cert, key, caKey] = ["cacert", "cert", "key", "ca-key"].map((name) => {
    const path = flags.text(name) || process.env[`ETCDCTL_${name.toUpperCase()}`];
    return path ? readFileSync(path, "latin1") : undefined;
  });
  if ((cert === undefined) !== (key === undefined)) throw badArgs("--cert and --key must be given together");
  const { ETCDCTL_USER: user, ETCDCTL_PASSWORD: password } = process.env;
  const login = flags.text("etcd-user") || (user && password ? `${user}:${password}` : user) || undefined;
  if (login !== undefined) loginOf(login, "--etcd-user or ETCDCTL_USER");
  return { ca, cert, key, caKey, login };
}

function candidateAt(address: string, machine: SshMachine): Promise<Candidate> {
  return explained(`${address}: `, async () => {
    await machine.connect();
    const found = await discover((command, ...args) => machine.query(command, ...args));
    const { variables } = found;
    const [clientUrl] = splitAddresses(variables["ETCD_ADVERTISE_CLIENT_URLS"]);
    const [host, clientHost] = [peerUrlsIn(variables)[0], clientUrl].map((url) => hostOfUrl(url ?? ""));
    // Such an address would lead to the administrator's own machine.
    const isLocal = (one: string): boolean => LOOPBACK.test(one) && !LOOPBACK.test(address);
    if (host === undefined || clientHost === undefined || isLocal(host) || isLocal(clientHost))
      throw new Error(
        'its first advertised URLs are not reachable from other machines. See "Replacing the members" in migrating-from-etcd.md',
      );
    if (
      variables["ETCD_AUTO_TLS"] === "true" &&
      !variables["ETCD_CERT_FILE"] &&
      clientUrl.startsWith("https:")
    )
      throw new Error(
        'with --auto-tls, its certificate cannot be verified. See "Replacing the members" in migrating-from-etcd.md',
      );
    const [{ name }] = namedMachines([`${variables["ETCD_NAME"]}=${host}`]);
    return { ...found, name, host, sshName: address, clientUrl, machine };
  });
}

function requireAlike(candidates: readonly Candidate[]): readonly Candidate[] {
  const distinct = (values: readonly string[]): string[] => [...new Set(values.filter(Boolean))];
  const versions = distinct(candidates.map(({ version }) => version));
  if (versions.length > 1)
    throw new Error(`the members run etcd ${versions.join(" and ")}. Finish that upgrade first`);
  if (distinct(candidates.map(({ user }) => user)).length > 1)
    throw new Error("some members run as root, and others as etcd. Give all the same user first");
  if (distinct(candidates.map(({ name }) => name)).length < candidates.length)
    throw new Error(
      "two of these machines have the same member name. Name each machine once, and give each member its own name",
    );
  return candidates;
}

async function write(
  { flags, streams }: Context,
  candidates: readonly Candidate[],
  files: ReadonlyMap<string, string>,
): Promise<void> {
  const root = flags.text("dir");
  const warn = (message: string): void => streams.err(`Warning: ${message}\n`);
  await storeFiles(root, files);
  // A cluster without TLS gets CAs too, whose certificates its settings do not name.
  if (!files.has("admin/ca.pem"))
    await new CertificateDirectory(join(root, "admin"), warn).createCas(AUTHORITY_DAYS);
  await writeSetup(
    root,
    { machines: [], standby: [], remove: [], unset: [], env: flags.list("env"), backups: undefined },
    warn,
  );

  const description = new Description(root);
  const probes = await explained("", () => probeAll(description, candidates));
  const origins = candidates.map(({ name, host, sshName, version, checksums }, i): Origin => {
    const [wanted] = description.wanted.filter((one) => one.host === host);
    // These lack the variables of --env, which the former etcd has never had.
    const variables = environmentFile(
      Buffer.from(files.get(`${name}/${SETTINGS_FILE}`) ?? "", "latin1").toString(),
    );
    const id = hexId(probes[i].id);
    return { host, sshName, id, version, checksums, variables, files: fileChecksums(name, wanted.files) };
  });
  await storeFiles(
    root,
    new Map([[ORIGINS, Buffer.from(`${JSON.stringify(origins, undefined, 2)}\n`).toString("latin1")]]),
  );
  if (
    candidates[0].user === "etcd" &&
    flags.text("backups").startsWith("/") &&
    new Set(candidates.map(({ uid }) => uid)).size > 1
  )
    warn(
      'the user etcd has different numeric IDs on these machines. Before you apply, see "Sharing a directory" in backups.md',
    );
}

/** @throws Error unless the machines are exactly the members of one healthy cluster */
async function probeAll(
  { tls, login, wanted }: Description,
  candidates: readonly Candidate[],
): Promise<Serving[]> {
  const machines = new Map(candidates.map(({ host, machine }) => [host, machine]));
  const unused = (): never => {
    throw new Error("etcdutl adopt only probes");
  };
  const cluster = new ClientCluster({
    tls,
    login,
    loginRemedy: "With RBAC, give --etcd-user, or --cert and --key, for a user with the role root",
    detour: detourThrough(machines, wanted),
    rootPassword: unused,
    store: unused,
  });
  const probes: Serving[] = [];
  for (const { name, clientUrl, variables, releaseForRbac } of candidates) {
    const probe = await cluster.probe(clientUrl);
    const alarm = probe.state === "serving" ? probe.alarms.at(0)?.alarm : undefined;
    const fault =
      probe.state === "serving"
        ? (probe.writeFailure?.reason ??
          (alarm && `it has the alarm ${alarm}. "etcdctl doctor" names the remedy`))
        : probe.reason;
    if (fault !== undefined || probe.state !== "serving")
      throw new Error(`${name} is not healthy at ${clientUrl}, or rejects this administrator: ${fault}`);
    const own = probe.members.find(({ id }) => id === probe.id);
    if (own?.name !== name || [...own.peerUrls].sort().join() !== peerUrlsIn(variables).sort().join())
      throw new Error(
        `the cluster knows ${name} as ${own?.name}=${own?.peerUrls}. Correct its name and its advertised peer URLs, and restart it`,
      );
    if (own.isLearner) throw new Error(`${name} is a learner. Promote or remove it first`);
    if (releaseForRbac !== undefined && (await cluster.hasRbac(clientUrl)))
      throw new Error(
        `with RBAC, update ${name} to etcd ${releaseForRbac} or later first. See "Before you start" in migrating-from-etcd.md`,
      );
    probes.push(probe);
  }
  for (const { members } of probes) {
    const stranger = probes.findIndex(({ id }) => !members.some((one) => one.id === id));
    if (stranger >= 0)
      throw new Error(`${candidates[stranger].name} belongs to another cluster. Correct the command`);
    const unnamed = members.find(({ id }) => !probes.some((one) => one.id === id));
    if (unnamed !== undefined)
      throw new Error(
        `the cluster also has the member ${unnamed.name} at ${unnamed.peerUrls[0]}. Name its machine too, or remove that member`,
      );
  }
  return probes;
}

async function explained<T>(prefix: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw new ExitError(ExitCode.Error, `${prefix}${errorText(error)}`);
  }
}
