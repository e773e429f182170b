// Implements --auth-root-password-file. A member whose cluster has no authentication enables it before it accepts
// the first client, so a new or restored cluster is never open.

import { randomInt } from "node:crypto";
import { readFile } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import { errorText, type Logger } from "#base";
import { type Client, decodePassword, EtcdError, enableWithRole, setRootPassword } from "#client";
import { ConfigError } from "#config";

const CALL = { timeoutMs: 10_000 };
const RETRY_FOR_MS = 60_000;
/** Members that start together undo each other's steps, so each waits for a random time before it retries. */
const PAUSE_MS_MAX = 1000;

/**
 * @param client calls this member directly
 * @param isEnabled whether this member has applied the entry that enables authentication
 * @throws ConfigError if authentication is still disabled
 */
export async function requireRootPassword(
  file: string,
  client: Client,
  isEnabled: () => boolean,
  logger: Logger,
): Promise<void> {
  if (isEnabled()) return;
  const password = await readFile(file)
    .then(decodePassword)
    .catch((error: unknown) => {
      throw new ConfigError(`cannot read --auth-root-password-file: ${errorText(error)}`);
    });
  const deadlineMs = performance.now() + RETRY_FOR_MS;
  while (!isEnabled()) {
    try {
      await setRootPassword(client.auth, password, CALL);
      await enableWithRole(client.auth, CALL);
      logger.info("enabled authentication with the password of --auth-root-password-file");
    } catch (error) {
      if (isEnabled()) return;
      if (!(error instanceof EtcdError) || performance.now() > deadlineMs)
        throw new ConfigError(
          `this member serves no clients, because it cannot enable authentication with --auth-root-password-file: ${errorText(error)}`,
        );
      await pause(randomInt(PAUSE_MS_MAX));
    }
  }
}
