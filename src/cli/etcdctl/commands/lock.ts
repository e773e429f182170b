// `etcdctl lock`, which acquires a distributed lock and holds it until it is interrupted. If a command is
// given, it runs that command while holding the lock, and then releases it. If the lock is lost, the
// command is stopped, because another holder may be running by then.

import { badArgs, ExitCode, ExitError, rawBytes, rawText } from "#base";
import { Hold, Mutex, whenAborted } from "#client";
import { flag } from "../../flags/index.js";
import { runChild } from "../child.js";
import type { Context, CtlCommand } from "../context.js";
import { currentKey, inSession } from "./claims.js";

export const LOCK: CtlCommand = {
  args: "<lockname> [exec-command arg1 arg2 ...]",
  long: `If the lock is lost while the command runs, the command gets SIGTERM, and SIGKILL five seconds later. On Linux, so
do the processes that it has started. The exit code is then 1.
`,
  flags: [
    flag("ttl", 10, "seconds for which the lock outlives this process if it crashes or is disconnected"),
  ],
  run: lock,
};

async function lock(context: Context): Promise<undefined> {
  const [name, ...command] = context.args;
  if (name === undefined) {
    throw badArgs("lock takes a lock name argument and an optional command to execute");
  }
  await inSession(context, { ttl: context.flags.number("ttl") }, async (session, interrupted) => {
    const held = await new Mutex(session, rawBytes(name)).lock({ signal: interrupted });
    if (command.length > 0) {
      const variables = {
        ETCD_LOCK_KEY: rawText(held.key),
        ETCD_LOCK_REV: String(held.header.revision),
      };
      const hold = new Hold(session, { key: held.key, revision: held.revision }, "the lock");
      const { code, reason } = await runChild(context.host, command, variables, interrupted, hold.signal);
      hold.detach();
      if (hold.signal.aborted)
        throw new ExitError(ExitCode.Error, "the lock was lost, so the command was stopped");
      if (code !== 0) throw new ExitError(code, reason);
      return;
    }
    await context.print(await currentKey(session.client, held.key));
    await whenAborted(interrupted, session.lost);
    if (!interrupted.aborted) throw new ExitError(ExitCode.Error, "session expired");
  });
}
