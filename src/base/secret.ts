// A wrapper for a password, token or key that must never be logged. The value is in a JavaScript #private
// field, which JSON, template strings, `util.inspect`, structured loggers and `describe()` cannot reach. A
// Secret always prints as the same mask, so its length is not revealed either.

const MASK = "[secret]";

export class Secret {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  /** Returns the value. Call this only where it is hashed, compared or sent. */
  reveal(): string {
    return this.#text;
  }

  toString(): string {
    return MASK;
  }

  toJSON(): string {
    return MASK;
  }

  /** Controls what Node's `util.inspect`, and therefore `console.log`, prints. */
  [Symbol.for("nodejs.util.inspect.custom")](): string {
    return MASK;
  }
}

/**
 * Hides properties that hold or lead to a secret from `console.log`, JSON and loggers, which all skip what is
 * not enumerable. Unlike #private fields, the properties stay readable, also through a proxy of the object.
 */
export function hideProperties(object: object, ...names: readonly string[]): void {
  for (const name of names) Object.defineProperty(object, name, { enumerable: false });
}
