// Codecs convert an application's values to bytes and back.

import { utf8Text } from "#base";
import { type BytesLike, checkFunction, mustBe } from "./check.js";
import { declaresKey } from "./key-parameter.js";
import { isSchema, parseBy, type StandardSchema } from "./schema.js";

/** Converts values to bytes and back. */
export interface Codec<T> {
  /**
   * Whether `encode` and `decode` get the key as a second argument. Without this they get it only if they name
   * that parameter like a key, because library functions such as `Buffer.from` give it another meaning.
   */
  readonly usesKey?: boolean | undefined;
  /** @param key the key without the prefix for which the codec was given; see `usesKey` */
  encode(value: T, key?: string): BytesLike;
  /** Throws when the bytes are no such value. */
  decode(bytes: Uint8Array, key?: string): T;
}

/** @throws TypeError for `codec: json` without its call, which would find every value unreadable */
export function checkCodec(codec: Codec<unknown>): void {
  // A schema may have methods of these names, or throw when it is asked for them.
  if (isSchema(codec) || typeof codec?.encode !== "function" || typeof codec.decode !== "function")
    throw mustBe("the codec", "one such as json(schema), text or bytes", codec);
}

export function encodeValue<T>(codec: Codec<T>, value: T, key: string | undefined): BytesLike {
  return (codec.usesKey ?? declaresKey(codec.encode)) ? codec.encode(value, key) : codec.encode(value);
}

export function decodeValue<T>(codec: Codec<T>, bytes: Uint8Array, key: string | undefined): T {
  return (codec.usesKey ?? declaresKey(codec.decode)) ? codec.decode(bytes, key) : codec.decode(bytes);
}

/** The same codec for keys that have other names where it is used. */
export function renamed<T>(codec: Codec<T>, nameOf: (key: string) => string): Codec<T> {
  const name = (key: string | undefined): string | undefined => (key === undefined ? key : nameOf(key));
  return {
    usesKey: true,
    encode: (value, key) => encodeValue(codec, value, name(key)),
    decode: (bytes, key) => decodeValue(codec, bytes, name(key)),
  };
}

/** Values as text. */
export const text: Codec<string> = { encode: (value) => value, decode: (bytes) => utf8Text(bytes) };

/** Values as they are. */
export const bytes: Codec<Uint8Array> = { encode: (value) => value, decode: (value) => value };

/** What `json` makes of a function that returns a promise: no codec, so the compiler refuses its use. */
export type NotSynchronous<P> = 0 extends 1 & P
  ? Codec<P>
  : [P] extends [never]
    ? Codec<P>
    : { readonly mustBeSynchronous: P };

/**
 * Values as JSON.
 * @param schema or function checks what was read and returns it with its type, or throws. Any schema of zod, valibot, arktype and other
 *   libraries with the interface Standard Schema will do, if it needs no promise. Without it any JSON is taken for a `T`.
 */
export function json<T>(schema: StandardSchema<T>): Codec<T>;
export function json<P extends PromiseLike<unknown>>(parse: (value: unknown) => P): NotSynchronous<P>;
export function json<T = unknown>(parse?: (value: unknown) => T): Codec<T>;
export function json<T>(
  schema: StandardSchema<T> | ((value: unknown) => T) = (value) => value as T,
): Codec<T> {
  const parse = isSchema(schema) ? (value: unknown) => parseBy(schema, value) : schema;
  checkFunction(parse, "parse");
  return {
    encode: (value) => {
      const written = JSON.stringify(value);
      if (written === undefined) throw mustBe("the value", "what JSON can hold", value);
      return written;
    },
    decode: (value) => parse(JSON.parse(utf8Text(value))) as T,
  };
}
