// Stops a member that was removed from its cluster, also when it is started again later. Without this, a
// removed leader would continue to lead. Like etcd 3.5, the member keeps running for one more second, so that
// the others learn that the change is committed.

import type { Timer } from "#base";
import type { Membership } from "#cluster";
import type { Environment } from "#config";
import type { MemberId } from "#proto";
import type { BackgroundTask } from "./background-task.js";

const DELAY_MS = 1000;

/** Stops a server whose member was removed. There is nothing to repair, and its data may be deleted. */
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
  const check = (): void => {
    if (members.isRemoved(localId))
      timer ??= clock.setTimer(DELAY_MS, () => failure.report(new RemovedError()));
  };
  return { start: check, onApplied: check, stop: () => clock.clearTimer(timer) };
}
