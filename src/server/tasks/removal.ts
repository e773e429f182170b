// Stops a member that was removed from its cluster. It keeps running for one second, so that the other members learn that the change
// is committed. A removed leader would otherwise continue to lead them. When it is started again, it stops again. etcd 3.5 waits as
// long.

import type { Timer } from "#base";
import type { Membership } from "#cluster";
import type { Environment } from "#config";
import type { MemberId } from "#proto";
import type { BackgroundTask } from "./background-task.js";

const DELAY_MS = 1000;

/** Ends a server whose member was removed. There is nothing to repair: the data may be deleted. */
export class RemovedError extends Error {
  override readonly name = "RemovedError";

  constructor() {
    super("the member has been permanently removed from the cluster");
  }
}

export function stopWhenRemoved(
  members: Membership,
  localId: MemberId,
  { clock, failure }: Pick<Environment, "clock" | "failure">,
): BackgroundTask {
  let timer: Timer | undefined;
  const look = (): void => {
    if (members.isRemoved(localId))
      timer ??= clock.setTimer(DELAY_MS, () => failure.report(new RemovedError()));
  };
  return { start: look, onApplied: look, stop: () => clock.clearTimer(timer) };
}
