// A one-shot signal that stops a server after a fatal error, such as a disk failure or a violated invariant.
// Several components may report errors, some of them repeatedly, but listeners are notified only of the
// first.

export class Failure {
  private readonly listeners: ((error: unknown) => void)[] = [];
  private first: { readonly error: unknown } | undefined;

  /**
   * Calls `listener` on the first failure, or immediately if it has already happened. Listeners run in the
   * order in which they were added.
   */
  listen(listener: (error: unknown) => void): void {
    if (this.first === undefined) this.listeners.push(listener);
    else listener(this.first.error);
  }

  /** The first reported error, or undefined if there has been none. */
  get error(): unknown {
    return this.first?.error;
  }

  report(error: unknown): void {
    if (this.first !== undefined) return;
    this.first = { error };
    for (const listener of this.listeners) listener(error);
  }
}
