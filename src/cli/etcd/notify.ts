// Notifies systemd that the process is ready, for units with Type=notify.
//
// Node cannot open the Unix datagram socket that systemd listens on, so `systemd-notify` sends the message.
// systemd accepts that from root. For any other user, the unit needs `NotifyAccess=all`.

import { execFile } from "node:child_process";
import type { Logger } from "#base";

const TOOL = "systemd-notify";
const ACCESS = "NotifyAccess=all in the unit, because etcd does not run as root";

export function notifyReady(env: NodeJS.ProcessEnv, logger: Logger): void {
  if (env["NOTIFY_SOCKET"] === undefined) return;
  execFile(TOOL, ["--ready"], { env }, (error) => {
    if (error === null) {
      // systemd-notify cannot tell whether systemd accepted the message, so log what the unit needs.
      if (process.getuid?.() !== 0) logger.info("told systemd that etcd is ready", { needs: ACCESS });
      return;
    }
    logger.warn("failed to tell systemd that etcd is ready", {
      error,
      remedy: `install ${TOOL}, or use Type=simple in the unit`,
    });
  });
}
