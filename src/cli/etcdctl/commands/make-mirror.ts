// `etcdctl make-mirror`, which copies keys to another cluster and then keeps replicating their changes. This
// file connects to both clusters and prints the progress; the client's `mirror` does the copying.

import { badArgs, rawBytes } from "#base";
import { mirror } from "#client";
import { flag } from "../../flags/index.js";
import { credentialsOf, logLine, tlsOf } from "../connection.js";
import type { Context, CtlCommand } from "../context.js";
import { openClient } from "../open-client.js";

/** The interval at which the number of copied changes is printed. */
const REPORT_MS = 30_000;

export const MAKE_MIRROR: CtlCommand = {
  args: "[options] <destination>",
  // biome-ignore format: a table, one flag a line
  flags: [
    flag("prefix", "", "copy only the keys that start with this prefix"),
    flag("rev", 0, "if above 1, skip the initial copy, and replay the source's changes from this revision"),
    flag("max-txn-ops", 128, "split a revision's changes into transactions of at most this many operations", { type: "uint" }),
    flag("dest-prefix", "", "replace --prefix with this prefix in the copies"),
    flag("no-dest-prefix", false, "remove --prefix from the keys of the copies"),
    flag("dest-cert", "", "file with the client certificate to present to the destination"),
    flag("dest-key", "", "file with the private key of --dest-cert"),
    flag("dest-cacert", "", "file with the CAs that sign the destination's certificates"),
    flag("dest-insecure-transport", true, "connect to the destination without TLS, unless an https URL or another --dest- flag asks for it"),
    flag("dest-user", "", "log in to the destination as NAME or NAME:PASSWORD; a missing password is prompted for"),
    flag("dest-password", "", "password of --dest-user, whose whole value is then the name"),
  ],
  run: makeMirror,
};

/** Runs until it fails or the process is terminated. */
async function makeMirror(context: Context): Promise<undefined> {
  const { flags, streams } = context;
  const endpoint = context.only("make-mirror takes one destination argument");
  const destinationPrefix = destinationPrefixOf(context);
  const destination = await openClient({
    ...(await context.connection()),
    endpoints: [endpoint],
    tls: tlsOf(context.host, {
      cert: flags.text("dest-cert"),
      key: flags.text("dest-key"),
      ca: flags.text("dest-cacert"),
      isInsecure: flags.bool("dest-insecure-transport"),
    }),
    username: undefined,
    password: undefined,
    token: undefined,
    ...(await credentialsOf(
      context.host,
      flags.text("dest-user"),
      flags.text("dest-password"),
      "Destination Password: ",
    )),
  });
  let copied = 0;
  const reports = setInterval(() => streams.out(`${copied}\n`), REPORT_MS);
  const startRevision = flags.number("rev");
  try {
    await mirror({
      source: await context.client(),
      destination,
      prefix: rawBytes(flags.text("prefix")),
      destinationPrefix,
      startRevision: startRevision > 1 ? startRevision : undefined,
      maxTxnOps: flags.number("max-txn-ops"),
      onRetry: ({ message }) =>
        streams.err(logLine("warn", "mirror is waiting for a cluster", { error: message })),
      onCopied: (count) => {
        copied += count;
      },
    });
  } finally {
    clearInterval(reports);
    destination.close();
  }
}

function destinationPrefixOf({ flags }: Context): Uint8Array | undefined {
  const prefix = flags.text("dest-prefix");
  if (!flags.bool("no-dest-prefix")) return prefix === "" ? undefined : rawBytes(prefix);
  if (prefix === "") return new Uint8Array(0);
  throw badArgs("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
}
