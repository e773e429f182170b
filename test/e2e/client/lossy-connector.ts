// A real connection whose unary calls a test can disturb.

import { CallFailure, type Connector, rpcConnector, StatusCode } from "#client";

export class LossyConnector implements Connector {
  /** While true, calls get no response, as from a frozen member. */
  isFrozen = false;
  private loss: { readonly text: string; readonly meanwhile: () => Promise<unknown> } | undefined;

  /** The next request that contains `text` takes effect, then `meanwhile` runs, and then the call fails. */
  loseResponseTo(text: string, meanwhile: () => Promise<unknown> = async () => {}): void {
    this.loss = { text, meanwhile };
  }

  get hasLostResponse(): boolean {
    return this.loss === undefined;
  }

  readonly connect: Connector["connect"] = async (target, connectSettings) => {
    const connection = await rpcConnector().connect(target, connectSettings);
    return {
      stream: (path, settings, observer) => connection.stream(path, settings, observer),
      close: () => connection.close(),
      unary: async (path, request, settings) => {
        if (this.isFrozen) return new Promise(() => {});
        const { loss } = this;
        if (loss === undefined || !Buffer.from(request).includes(loss.text))
          return connection.unary(path, request, settings);
        this.loss = undefined;
        await connection.unary(path, request, settings);
        await loss.meanwhile();
        throw new CallFailure(StatusCode.Unavailable, "connection reset");
      },
    };
  };
}
