// `etcdctl certificates`, which creates, renews and rotates CAs and the certificates of members and clients,
// as files in a directory. It never contacts a member. This file defines the subcommands, and
// ca/directory.ts implements them.

import { badArgs } from "#base";
import { AUTHORITY_DAYS, CERTIFICATE_DAYS, CertificateDirectory, type Found, hostsOf } from "#ca";
import type { Holder } from "#certificates";
import { type Flag, flag } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";

/** Keeps the year within four digits, which is all that many verifiers can parse. */
const DAYS_MAX = 36_500;

const daysFlag = (days: number, help = "days until the certificate expires"): Flag =>
  flag("days", days, help, { type: "uint" });
const ANONYMOUS = flag(
  "anonymous",
  false,
  "omit the common name (CN), as 'etcd grpc-proxy start --cert' requires",
);
const OVERWRITE = flag("overwrite", false, "replace an existing certificate and key of this name");

export const CERTIFICATES: CtlCommand = {
  args: "<subcommand>",
  long: `Creates the CAs and certificates for mutual TLS (mTLS). Use a directory that only the administrator can read.

  ca.pem                          CA certificates that clients and the client port trust (--trusted-ca-file)
  ca.peer.pem                     CA certificates that the peer port trusts (--peer-trusted-ca-file)
  NAME.pem, NAME.key              a client's certificate and key, or a member's for the client port
  NAME.peer.pem, NAME.peer.key    a member's certificate and key for the peer port
  authority*.pem, authority*.key  the CAs that sign certificates; do not copy them to other machines

The peer port has its own CA because RBAC does not apply there. Every certificate is verified before it is
written. Members reload changed files within a second, without a restart.
`,
  example: `  etcdctl certificates authority
  etcdctl certificates member m1 10.0.0.1 m1.example.com
  etcdctl certificates client root
  etcdctl certificates renew`,
  sharedFlags: [flag("dir", ".", "directory of the certificate files")],
  children: [
    {
      name: "authority",
      short: "Creates or rotates the certificate authorities (CAs)",
      long: `Creates two certificate authorities (CAs): the main CA for the client port, and the peer CA, which signs only
members. To use your own CA as the main CA, save it as authority.pem and authority.key first.

CA rotation without downtime:

1. Run with --next, and copy ca.pem and ca.peer.pem to every machine. The old and new CAs are now trusted.
2. Run 'etcdctl certificates renew', and copy each certificate to its machine.
3. Run with --finish, and copy ca.pem and ca.peer.pem to every machine. This deletes the old CAs.

If the directory has no peer CA, the members accept every client certificate as a peer. To add one, replace
step 1 with this: run with --peer, copy ca.peer.pem and NAME.peer.* to the members, and restart them one at a
time with those files in --peer-trusted-ca-file, --peer-cert-file and --peer-key-file.
`,
      flags: [
        daysFlag(AUTHORITY_DAYS, "days until the CA expires"),
        flag("next", false, "start a CA rotation: create new CAs, and keep trusting the old ones"),
        flag("finish", false, "complete a CA rotation: stop trusting the old CAs"),
        flag(
          "peer",
          false,
          "add a peer CA to the directory; with --next or --finish, rotate only the peer CA",
        ),
      ],
      run: authority,
    },
    {
      name: "member",
      args: "<name> <address>...",
      short: "Issues a member's server and peer certificates for its IP addresses and host names",
      flags: [daysFlag(CERTIFICATE_DAYS), OVERWRITE],
      run: member,
    },
    {
      name: "client",
      args: "<user>",
      short: "Issues a client certificate; with authentication enabled, it identifies the user of that name",
      flags: [daysFlag(CERTIFICATE_DAYS), OVERWRITE, ANONYMOUS],
      run: client,
    },
    {
      name: "renew",
      args: "[name]...",
      short: "Renews expiring or expired certificates (by default all), keeping their names and keys",
      flags: [daysFlag(0, "days until the certificates expire (default: the lifetime that each had)")],
      run: renew,
    },
    { name: "list", short: "Lists the certificates with their expiry dates and names", run: list },
  ],
};

async function authority(context: Context): Promise<Output> {
  const { flags } = context;
  context.exactly(0, "certificates authority takes no arguments");
  if (flags.bool("next") && flags.bool("finish"))
    throw badArgs("--next and --finish are separate steps of a CA rotation: give one of them");
  const directory = directoryOf(context);
  const isPeerOnly = flags.bool("peer");
  if (flags.bool("finish")) return outputOf(await directory.finishRotation(isPeerOnly));
  const days = daysOf(context);
  if (flags.bool("next")) return outputOf(await directory.startRotation(days, isPeerOnly));
  return outputOf(await (isPeerOnly ? directory.addPeerCa(days) : directory.createCas(days)));
}

async function member(context: Context): Promise<Output> {
  const [name, ...addresses] = context.args;
  const hosts = hostsOf(addresses);
  if (hosts.length === 0)
    throw badArgs(
      "certificates member expects a name, and the addresses and host names in the member's URLs",
    );
  return issue(context, name, { commonName: name, hosts, isClient: false });
}

async function client(context: Context): Promise<Output> {
  const name = context.only("certificates client expects one argument <user>");
  // A client that sends no password is authenticated as the user in its certificate's common name.
  const commonName = context.flags.bool("anonymous") ? "" : name;
  return issue(context, name, { commonName, hosts: [], isClient: true });
}

async function issue(context: Context, name: string, holder: Holder): Promise<Output> {
  const overwrite = context.flags.bool("overwrite");
  return outputOf(await directoryOf(context).issue(name, holder, daysOf(context), overwrite));
}

async function renew(context: Context): Promise<Output> {
  const days = context.flags.has("days") ? daysOf(context) : undefined;
  return outputOf(await directoryOf(context).renew(context.args, days));
}

async function list(context: Context): Promise<Output> {
  context.exactly(0, "certificates list takes no arguments; select the directory with --dir");
  return outputOf(directoryOf(context).list());
}

function directoryOf({ flags, streams }: Context): CertificateDirectory {
  return new CertificateDirectory(flags.text("dir"), (message) => streams.err(`Warning: ${message}\n`));
}

function daysOf({ flags }: Context): number {
  const days = flags.number("days");
  if (days >= 1 && days <= DAYS_MAX) return days;
  throw badArgs(`--days must be between 1 and ${DAYS_MAX}, not ${days}`);
}

function outputOf(found: readonly Found[]): Output {
  const rows = found.map(({ name, certificate }) => ({
    file: `${name}.pem`,
    validUntil: new Date(certificate.validTo).toISOString().slice(0, 10),
    subject: certificate.subject.replace(/^CN=/, ""),
    names: (certificate.subjectAltName ?? "").replaceAll(/(DNS|IP Address):/g, "").replaceAll(", ", " "),
  }));
  return {
    kind: "custom",
    text: rows
      .map(
        (row) =>
          `${row.file}, valid until ${row.validUntil}, ${row.subject}${row.names && `, ${row.names}`}\n`,
      )
      .join(""),
    table: {
      header: ["file", "valid until", "subject", "names"],
      rows: rows.map(({ file, validUntil, subject, names }) => [file, validUntil, subject, names]),
    },
    json: () => rows,
  };
}
