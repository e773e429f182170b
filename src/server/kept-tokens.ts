// Preserves a member's simple auth tokens across a clean restart. Some clients, such as Patroni when it
// renews its lease, do not log in again when a restarted member rejects their token. A rolling restart would
// cost them their lock.
//
// The tokens are saved as JSON in the data directory, which holds more sensitive data anyway. The next start
// reads the file and deletes it. It is valid only at the auth revision at which it was written, because any
// entry that has invalidated a token since, also under etcd, has raised that revision.

import type { Auth, KeptToken } from "#auth";
import { type Clock, errorText, type Logger, utf8, utf8Text } from "#base";
import type { KeptFile } from "#storage";

export const TOKENS_FILE = "tokens.json";

interface Content {
  readonly authRevision: number;
  /** Milliseconds since 1970. */
  readonly writtenAt: number;
  readonly tokens: readonly KeptToken[];
}

export class KeptTokens {
  constructor(
    private readonly file: KeptFile,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {}

  async save(auth: Auth): Promise<void> {
    const tokens = auth.saveTokens(this.clock.now());
    if (tokens.length === 0) return;
    const content: Content = { authRevision: auth.revision, writtenAt: this.clock.wallTime(), tokens };
    await this.file.save("cannot save the auth tokens; users must log in again after a restart", (file) =>
      file.write(0, utf8(JSON.stringify(content))),
    );
  }

  async consume(auth: Auth): Promise<void> {
    const text = await this.file.consume(async (file) => utf8Text(await file.read(0, await file.size())));
    if (text === undefined) return;
    try {
      const { authRevision, writtenAt, tokens }: Content = JSON.parse(text);
      const away = Math.max(0, this.clock.wallTime() - writtenAt);
      if (authRevision === auth.revision) auth.restoreTokens(tokens, this.clock.now() - away);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error; // not written to its end
      this.logger.info("the saved auth tokens are corrupt; users must log in again", {
        error: errorText(error),
      });
    }
  }
}
