// `etcdctl lock`, which acquires a distributed lock and holds it until it is interrupted. If a command is
// given, it holds the lock until all processes of that command have ended. If the lock is lost, the
// command is stopped, because another holder may be running by then.

import { badArgs, ExitCode, ExitError, rawBytes, rawText } from "#base";
import { Hold, Mutex, whenAborted } from "#client";
import { flag } from "../../flags/index.js";
import type { Context, CtlCommand } from "../context.js";
import { runSupervised } from "../lock/supervised-command.js";
import { currentKey, inSession } from "./claims.js";

export const LOCK: CtlCommand = {
  args: "<lockname> [exec-command arg1 arg2 ...]",
  long: `The lock is held until the command and all processes that it has started have ended, except for daemons. A daemon is any
process that has a session of its own and whose parent has exited, such as gpg-agent, or a setsid step of a killed script.

SIGTERM and SIGINT go to the command alone. A shell acts on SIGINT only after its current step, and bash may ignore it,
so stop a script with SIGTERM or Ctrl-C. The processes that the command leaves, except for daemons, get SIGTERM ten seconds
after its exit, or at a further signal. All may take their time to exit.

If the lock is lost, or etcdctl is killed, all processes get SIGTERM, daemons too, and SIGKILL at most five seconds later.
After a loss, the exit code is 1. Processes that this user may not signal keep running: etcdctl names them, and waits.
Nothing is stopped once etcdctl's process lock-supervisor has been killed. On other systems than Linux, all this applies
only to the command's own process. In Bun and Deno, it does not apply to a process whose parent had exited before
etcdctl sent its first signal.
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
  const ttl = context.flags.number("ttl");
  await inSession(context, { ttl }, async (session, interrupted) => {
    const held = await new Mutex(session, rawBytes(name)).lock({ signal: interrupted });
    if (command.length > 0) {
      const env = {
        ...context.host.env,
        ETCD_LOCK_KEY: rawText(held.key),
        ETCD_LOCK_REV: String(held.header.revision),
      };
      const hold = new Hold(session, { key: held.key, revision: held.revision }, "the lock");
      // A lease is renewed after a third of its TTL, which is at least a second.
      const job = { command, env, remainsMs: Math.max(ttl, 1) * 500 };
      const { code, reason } = await runSupervised(context.host, job, interrupted, hold.signal);
      hold.detach();
      if (hold.signal.aborted)
        throw new ExitError(ExitCode.Error, "the lock was lost while the command was running");
      if (code !== 0) throw new ExitError(code, reason);
      return;
    }
    await context.print(await currentKey(session.client, held.key));
    await whenAborted(interrupted, session.lost);
    if (!interrupted.aborted) throw new ExitError(ExitCode.Error, "session expired");
  });
}
