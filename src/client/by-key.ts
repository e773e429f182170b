// `byKey` builds a value codec that picks a schema by the name of the key. With it, the keys under one prefix
// can hold values of different types, and TypeScript infers the type of each value from its key.

import { type Codec, checkCodec, decodeValue, encodeValue, json } from "./codec.js";
import { isSchema, type StandardSchema } from "./schema.js";

/** How to decode a value: a schema or parse function for JSON, or a codec. */
// biome-ignore lint/suspicious/noExplicitAny: the formats of one table have different types
type Format = StandardSchema<any> | ((value: unknown) => any) | Codec<any>;

/** Formats by key name. A name that ends with `*` matches every key that starts with the part before it. */
export type Formats = Readonly<Record<string, Format>>;

/** The type that a format decodes. Schemas are tested first, because some also have `encode` and `decode`. */
type ValueIn<F> =
  F extends StandardSchema<infer T>
    ? T
    : F extends Codec<infer T>
      ? T
      : F extends (value: unknown) => infer T
        ? T
        : never;

/** The union of the value types of all keys. */
export type AnyValue<F> = ValueIn<F[keyof F]>;

/** The value type of the key `Name`. */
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
  /** The format of each key name or pattern, as it was passed to `byKey`. */
  readonly formats: F;
}

/**
 * Returns a codec that uses a separate format for each key. Keys are named without the prefix of the view or
 * namespace. An exact name wins, then the longest matching pattern. A key that matches nothing is invalid.
 */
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
    encode: (value, key) => encodeValue(codecAt(key), value, key),
    decode: (bytes, key) => decodeValue(codecAt(key), bytes, key),
  };
}

// biome-ignore lint/suspicious/noExplicitAny: as in Format
function codecOf(format: Format): Codec<any> {
  if (isSchema(format)) return json(format);
  if (typeof format === "function") return json(format);
  checkCodec(format as Codec<unknown>);
  return format as Codec<unknown>;
}
