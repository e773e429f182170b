// Closes connections when their buffers have brought a member close to its memory limit. A TLS connection
// keeps buffers as large as its largest read and write. They are outside V8, so only the kernel's count shows them.

/** The memory plan leaves this much room for such buffers, which it takes more than `CONNECTIONS_MIN` to fill. */
const SPARED_BYTES = 32 * 1024 * 1024;
const CONNECTIONS_MIN = 32;
/** About what a busy TLS connection takes. */
const BUSY_CONNECTION_BYTES = 128 * 1024;
/** Parts of the limit: where garbage is collected, where connections are closed after that, and down to where. */
const FILL = { collect: 0.85, shed: 0.82, target: 0.75 };
/** Until closing connections has helped, more are closed only when the use has grown by this part of the limit. */
const GROWTH = 0.02;

export interface GuardedConnections {
  readonly members: { readonly size: number };
  /**
   * Closes connections that together hold about this many bytes, and returns their number. Idle streams
   * count only if they take `streamBytesMin` in total. The lightest connections, which together hold at
   * most `sparedBytes`, stay open. With `connectionBytes`, each socket's buffers count too, as at least that.
   */
  shed(bytes: number, streamBytesMin: number, sparedBytes: number, connectionBytes?: number): number;
}

export class CrowdGuard {
  private collectAtFill = FILL.collect;

  constructor(
    private readonly limit: { readonly bytes: number; anonymous?(): number; collect(): void },
    private readonly connections: GuardedConnections,
  ) {}

  /** Returns how many connections it has closed. */
  check(): number {
    const isCrowded = this.connections.members.size > CONNECTIONS_MIN;
    if (!isCrowded && this.collectAtFill === FILL.collect) return 0;
    const before = this.fill();
    if (before <= FILL.shed) this.collectAtFill = FILL.collect;
    if (!isCrowded || before <= this.collectAtFill) return 0;
    this.limit.collect();
    const after = this.fill();
    this.collectAtFill = Math.max(FILL.collect, after + GROWTH);
    if (after <= FILL.shed) return 0;
    const bytes = (after - FILL.target) * this.limit.bytes;
    return this.connections.shed(bytes, 0, SPARED_BYTES, BUSY_CONNECTION_BYTES);
  }

  private fill(): number {
    return (this.limit.anonymous?.() ?? 0) / this.limit.bytes;
  }
}
