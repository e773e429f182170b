// A rate-limited logger for warnings that outsiders can trigger at will, such as those about a misbehaving
// client or thousands of slow requests. Logging every one of them would slow down the server. The next line
// that is written reports how many were suppressed.

import type { Clock, Logger } from "./ports.js";

export const LINES_PER_SECOND = 10;

export class LimitedLog {
  private second = 0;
  private written = 0;
  /** The number of lines suppressed since the last one was written. */
  private suppressed = 0;

  constructor(
    private readonly logger: Pick<Logger, "warn">,
    private readonly clock: Pick<Clock, "now">,
  ) {}

  /** Logs a warning unless the rate limit is reached. `fields` is called only if the line is written. */
  warn(message: string, fields: () => Readonly<Record<string, unknown>>): void {
    const second = Math.floor(this.clock.now() / 1000);
    if (second !== this.second) this.written = 0;
    this.second = second;
    if (this.written === LINES_PER_SECOND) {
      this.suppressed++;
      return;
    }
    const { suppressed } = this;
    this.written++;
    this.suppressed = 0;
    this.logger.warn(message, { ...fields(), ...(suppressed > 0 ? { suppressed } : {}) });
  }
}
