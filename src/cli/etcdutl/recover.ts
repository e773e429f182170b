// `etcdutl recover`, which makes a stopped member a cluster of one. This file has its flags, recover-report.ts
// has its output, and the work is done in #backup.

import { randomInt } from "node:crypto";
import { resolve } from "node:path";
import { DiskError, errorText, NODE_CLOCK, SeededRandom } from "#base";
import type { DialOptions } from "#rpc";
import { badArgs, type CommandBody, ExitCode, ExitError } from "../command/command.js";
import { asOwnerOf } from "../command/privileges.js";
import { flag, IDENTITY } from "../flags/index.js";
import type { Context } from "./context.js";
import { reportOf } from "./recover-report.js";

export const RECOVER: CommandBody<Context> = {
  long: `Makes a stopped member a cluster of one, after its cluster has permanently lost its quorum. The member may be a
learner. It keeps its keys, users and leases, and then starts with its usual flags.

The command changes nothing if the cluster still has a quorum, or if a member or a backup has later writes that
it cannot apply. It keeps a copy of the original files, and it can safely be interrupted and repeated.
`,
  // biome-ignore format: a table, one flag a line
  flags: [
    flag("data-dir", "", "data directory of a stopped member (required)"),
    flag("wal-dir", "", "the member's --wal-dir, if it has one"),
    flag("from", "", "backup directory or s3://BUCKET/PREFIX, whose archive supplies the writes that the member lacks"),
    IDENTITY,
    flag("cacert", "", "the member's --peer-trusted-ca-file, for asking the other members"),
    flag("cert", "", "the member's --peer-cert-file"),
    flag("key", "", "the member's --peer-key-file"),
    flag("bump-revision", 1_000_000_000, "add this number to the highest known revision, and compact there", { type: "uint" }),
    flag("discard-v2-keys", false, "drop the keys of the v2 API, as the server's flag does"),
    flag("dry-run", false, "only report what this copy, the other members and the backups have"),
    flag("force", false, "recover in spite of objections; writes that only others have are lost, and running members exit"),
  ],
  run: recover,
};

async function recover(context: Context): Promise<undefined> {
  const { args, flags, streams } = context;
  if (args.length > 0) throw badArgs("recover takes no arguments: use --data-dir and --from");
  const { listForRecovery, loadIdentities, openStore, recoverMember, withPeerClient } = await import(
    "#backup"
  );
  const { onceUnlocked } = await import("#offline");
  const { NodeDisk } = await import("#storage");
  const [directory, walDir, from] = ["data-dir", "wal-dir", "from"].map((name) => flags.text(name));
  if (flags.has("from") && from === "")
    throw badArgs("--from is empty: give the location of the backups, or omit the flag if there are none");
  // `asOwnerOf` changes the working directory and the user, so paths are resolved and keys are read first.
  const directories = { dataDir: resolve(directory), walDir: walDir && resolve(walDir) };
  const options = {
    walDir: directories.walDir,
    bumpRevision: flags.number("bump-revision"),
    isDryRun: flags.bool("dry-run"),
    isForced: flags.bool("force"),
    discardV2Keys: flags.bool("discard-v2-keys"),
  };
  const [tls, logger] = [await peerTlsOf(context), await context.logger("warn")];
  const store = from === "" ? undefined : openStore(from.startsWith("s3://") ? from : resolve(from));
  try {
    const backups = store && (await listForRecovery(store, await loadIdentities(flags.list("identity"))));
    const ports = {
      disk: new NodeDisk(),
      clock: NODE_CLOCK,
      random: new SeededRandom(randomInt(2 ** 32)),
      logger,
      backups,
    };
    await asOwnerOf(directory, async (dataDir) => {
      const recovery = await withPeerClient(
        () => tls,
        (ask) =>
          onceUnlocked(context.lockTimeoutMs, () =>
            recoverMember({ ...options, dataDir }, { ...ports, ask }),
          ),
      );
      streams.out(reportOf(recovery, directories));
      if (recovery.outcome === "rejected")
        throw new ExitError(
          ExitCode.Error,
          "nothing was changed. Resolve the objections, or override them with --force",
        );
    });
  } catch (error) {
    if (!(error instanceof DiskError && error.isFull)) throw error;
    throw new ExitError(
      ExitCode.Error,
      `${errorText(error)}. The member was not recovered: free up space for its WAL and twice its database, and run the command again`,
    );
  } finally {
    store?.close();
  }
}

async function peerTlsOf({ flags }: Context): Promise<DialOptions> {
  if ((flags.text("cert") === "") !== (flags.text("key") === ""))
    throw badArgs("--cert and --key must be given together");
  const { readPem } = await import("#certificates");
  const { TlsRules } = await import("#rpc");
  const [ca, cert, key] = ["cacert", "cert", "key"].map((name) =>
    flags.text(name) === "" ? undefined : readPem(flags.text(name), undefined),
  );
  return new TlsRules({ ca, cert, key }).clientOptions;
}
