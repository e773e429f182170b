// `etcdctl make-mirror`, which copies keys to another cluster and then keeps replicating their changes. This
// file connects to both clusters and prints the progress; the client's `mirror` does the copying.

import { rawBytes } from "#base";
import { mirror } from "#client";
import { badArgs } from "../../command/command.js";
import { flag } from "../../flags/index.js";
import { credentialsOf, tlsOf } from "../connection.js";
import type { Context, CtlCommand } from "../context.js";
import { openClient } from "../open-client.js";

/** The interval at which the number of copied changes is printed. */
const REPORT_MS = 30_000;

export const MAKE_MIRROR: CtlCommand = {
  args: "[options] <destination>",
  // biome-ignore format: a table, one flag a line
  flags: [
    flag("prefix", "", "Key-value prefix to mirror"),
    flag("rev", 0, "Specify the kv revision to start to mirror"),
    flag("max-txn-ops", 128, "Maximum number of operations permitted in a transaction during syncing updates.", { type: "uint" }),
    flag("dest-prefix", "", "destination prefix to mirror a prefix to a different prefix in the destination cluster"),
    flag("no-dest-prefix", false, "mirror key-values to the root of the destination cluster"),
    flag("dest-cert", "", "Identify secure client using this TLS certificate file for the destination cluster"),
    flag("dest-key", "", "Identify secure client using this TLS key file"),
    flag("dest-cacert", "", "Verify certificates of TLS enabled secure servers using this CA bundle"),
    flag("dest-insecure-transport", true, "Disable transport security for client connections"),
    flag("dest-user", "", "Destination username[:password] for authentication (prompt if password is not supplied)"),
    flag("dest-password", "", "Destination password for authentication (if this option is used, --user option shouldn't include password)"),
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
