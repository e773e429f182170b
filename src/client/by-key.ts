// Values of different types below one prefix: each key has its own schema.

import { type Codec, checkCodec, json } from "./codec.js";
import { isSchema, type StandardSchema } from "./schema.js";

/** What reads a value: a schema or a function for JSON, or a codec. */
// biome-ignore lint/suspicious/noExplicitAny: the formats of one table have different types
type Format = StandardSchema<any> | ((value: unknown) => any) | Codec<any>;

/** Formats by the names of their keys. A name that ends with `*` stands for all that begin like it. */
export type Formats = Readonly<Record<string, Format>>;

/** Schemas first: those of some libraries also have methods `encode` and `decode`. */
type ValueIn<F> =
  F extends StandardSchema<infer T>
    ? T
    : F extends Codec<infer T>
      ? T
      : F extends (value: unknown) => infer T
        ? T
        : never;

/** A value of any key. */
export type AnyValue<F> = ValueIn<F[keyof F]>;

/** The value of the key `Name`. */
export type ValueAt<F, Name extends string> = string extends Name
  ? AnyValue<F>
  : Name extends keyof F
    ? ValueIn<F[Name]>
    : {
        [Pattern in keyof F]: Pattern extends `${infer Start}*`
          ? Name extends `${Start}${string}`
            ? ValueIn<F[Pattern]>
            : never
          : never;
      }[keyof F];

export interface KeyedCodec<F extends Formats> extends Codec<AnyValue<F>> {
  readonly formats: F;
}

/** Reads each value by the schema of its key, named without the prefix. The longest name that fits counts; without one it is unreadable. */
export function byKey<F extends Formats>(formats: F): KeyedCodec<F> {
  const codecs = Object.entries(formats)
    .map(([name, format]) => ({ name, codec: codecOf(format) }))
    .sort((a, b) => b.name.length - a.name.length);
  const codecAt = (key = ""): Codec<AnyValue<F>> => {
    const found =
      codecs.find(({ name }) => name === key) ??
      codecs.find(({ name }) => name.endsWith("*") && key.startsWith(name.slice(0, -1)));
    if (found === undefined)
      throw new TypeError(
        `there is no format for the key ${key}, only for ${Object.keys(formats).join(", ")}`,
      );
    return found.codec;
  };
  return {
    formats,
    usesKey: true,
    encode: (value, key) => codecAt(key).encode(value),
    decode: (bytes, key) => codecAt(key).decode(bytes),
  };
}

// biome-ignore lint/suspicious/noExplicitAny: as in Format
function codecOf(format: Format): Codec<any> {
  if (isSchema(format)) return json(format);
  if (typeof format === "function") return json(format);
  checkCodec(format as Codec<unknown>);
  return format as Codec<unknown>;
}
