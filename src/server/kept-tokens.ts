// The simple tokens of a member that stops, for its next start. Some clients (Patroni's renewal of its lease among them) do not log in
// again when a restarted member refuses their token, so a rolling restart would cost them their lock.
//
// The file is JSON and lies beside the database, which has more to hide. A start takes it and removes it. It counts only for the auth
// revision at which it was written: entries that ended a token since, under etcd too, have raised that.

import type { Auth, KeptToken } from "#auth";
import { type Clock, errorText, type Logger, utf8, utf8Text } from "#base";
import type { KeptFile } from "#storage";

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
    await this.file.save("cannot keep the tokens of users; they log in again after the next start", (file) =>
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
      this.logger.info("the kept tokens are damaged; users log in again", { error: errorText(error) });
    }
  }
}
