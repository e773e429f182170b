import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, expectTypeOf, test } from "vitest";
import * as z from "zod";
import { byKey, type Client, type Codec, json, type KeyedView, text } from "#client";
import { decoded } from "./recipes/change.js";

const bytesOf = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

describe.each([
  ["zod", z.object({ size: z.number() })],
  ["valibot", v.object({ size: v.number() })],
  ["arktype", type({ size: "number" })],
])("a schema of %s", (_library, schema) => {
  const codec = json(schema);

  test("reads and writes its values", () => {
    expectTypeOf(codec).toEqualTypeOf<Codec<{ size: number }>>();
    expect(codec.encode({ size: 4 })).toBe('{"size":4}');
    expect(codec.decode(bytesOf({ size: 4 }))).toEqual({ size: 4 });
  });

  test("says where a value is invalid", () => {
    expect(() => codec.decode(bytesOf({ size: "4" }))).toThrow(/^size: .*number/);
  });

  test("does not write what it could not read", () => {
    expect(() => codec.encode({ size: "4" } as never)).toThrow(/could not be read back: size: .*number/);
  });
});

test.each<[unknown, string]>([
  [Number.NaN, "the value is NaN"],
  [{ a: [{ b: -Infinity }] }, "the field a.0.b is -Infinity"],
  [new Map([[1, 2]]), "the value is of the type Map"],
  [{ tags: new Set("a") }, "the field tags is of the type Set"],
  [{ error: new Error("lost") }, "the field error is of the type Error"],
  [{ data: new Uint8Array(1) }, "the field data is of the type Uint8Array"],
  [{ later: Promise.resolve() }, "the field later is of the type Promise"],
  [{ at: new Date("never") }, "the field at is an invalid Date"],
  [{ toJSON: () => ({ n: Number.NaN }) }, "the field n is NaN"],
  [{ a: [{ toJSON: () => new Map() }] }, "the field a.0 is of the type Map"],
  [[1, undefined], "the field 1 is undefined"],
  [{ run: () => {} }, "the field run is a function"],
  [undefined, "the value must be serializable as JSON"],
])("JSON would change %o, so it is not written", (value, text) => {
  expect(() => json().encode(value)).toThrow(text);
});

test("undefined fields, `toJSON` and instances of classes are written as by JSON.stringify", () => {
  class Order {
    items = [null, -0, "a", true];
    note = undefined;
  }
  const tags = Object.assign(new Set("a"), { toJSON: () => ["a"] });
  const hidden = { toJSON: () => undefined };
  const itself = { toJSON: (): object => itself };
  const named = { toJSON: (key: string) => key.toUpperCase() };
  Object.defineProperty(itself, "toJSON", { enumerable: false });
  const value = {
    hidden,
    itself,
    named,
    order: new Order(),
    at: new Date(0),
    tags,
    bare: Object.create(null) as object,
  };
  expect(json().encode(value)).toBe(JSON.stringify(value));
});

test("a schema that transforms its input checks what is stored", () => {
  const codec = json(z.object({ at: z.iso.datetime().transform((text) => new Date(text)) }));
  const value = { at: new Date(0) };
  expect(codec.decode(Buffer.from(codec.encode(value)))).toEqual(value);
  expect(() => json(z.string().transform((text) => text.length)).encode(3)).toThrow("could not be read back");
});

test("a value that the schema would convert once more is not written", () => {
  for (const seconds of [z.number(), z.number().max(3600)]) {
    const codec = json(z.object({ n: z.number(), ms: seconds.transform((s) => s * 1000) }));
    const { ms } = codec.decode(bytesOf({ n: 1, ms: 2 }));
    expect(ms).toBe(2000);
    expect(() => codec.encode({ ms, n: 2 })).toThrow("would read back as another one");
  }
});

test.each<[string, z.ZodType, unknown]>([
  ["trims", z.string().trim(), " a "],
  ["adds a default", z.object({ n: z.number().default(1) }), {}],
  ["drops and reorders fields", z.object({ a: z.number(), b: z.number() }), { c: 3, b: 2, a: 1 }],
  ["splits", z.object({ hosts: z.string().transform((list) => list.split(",")) }), { hosts: "a,b" }],
  ["yields a bigint", z.coerce.bigint(), "5"],
])("the input of a schema that %s is written", (_name, schema, input) => {
  expect(json(schema).encode(input)).toBe(JSON.stringify(input));
});

test("the parse functions of earlier releases keep their types, including untyped ones", () => {
  expectTypeOf(json()).toEqualTypeOf<Codec<unknown>>();
  expectTypeOf(json<{ a: 1 }>()).toEqualTypeOf<Codec<{ a: 1 }>>();
  expectTypeOf(json((value) => Number(value))).toEqualTypeOf<Codec<number>>();
  expectTypeOf(json(z.number().parse)).toEqualTypeOf<Codec<number>>();
  // biome-ignore lint/suspicious/noExplicitAny: what JavaScript libraries return
  expectTypeOf(json((value): any => value)).toEqualTypeOf<Codec<any>>();
  const wrapped = <T>(parse: (value: unknown) => T): Codec<T> => json(parse);
  expect(wrapped(Number).decode(bytesOf("7"))).toBe(7);
});

test("an asynchronous schema is rejected by the compiler and at the first value", () => {
  const open = (client: Client) => {
    // @ts-expect-error a view has no promises
    client.view("f/", { codec: json(z.number().parseAsync) });
    // @ts-expect-error nor has a namespace
    client.namespace("f/").as(json(async (value) => value));
  };
  expect(open).toBeTypeOf("function");
  const slow = z.string().refine(async () => false);
  for (const codec of [json(slow), json(slow.parseAsync) as unknown as Codec<string>]) {
    expect(() => codec.encode("bad")).toThrow("must be synchronous");
    const result = decoded(codec, "f/a", bytesOf("bad"));
    expect(result).toMatchObject({
      error: { message: expect.stringMatching(/^the value of f\/a .*synchronous/) },
    });
  }
});

test("each key has its own format", () => {
  const Flag = z.object({ on: z.boolean() });
  const codec = byKey({
    pool: type({ size: "number" }),
    "flags/*": Flag,
    "flags/old/*": text,
    limit: (value) => Number(value),
  });
  expect(codec.decode(bytesOf({ size: 4 }), "pool")).toEqual({ size: 4 });
  expect(codec.decode(bytesOf({ on: true }), "flags/a/b")).toEqual({ on: true });
  expect(codec.decode(Buffer.from("on"), "flags/old/a")).toBe("on");
  expect(codec.encode("on", "flags/old/a")).toBe("on");
  expect(() => codec.decode(bytesOf({ size: 4 }), "flags/a")).toThrow("on: ");
  expect(() => codec.decode(bytesOf(1), "poool")).toThrow(
    "there is no format for the key poool, only for pool,",
  );

  const types = (config: KeyedView<"config/", (typeof codec)["formats"]>, name: string) => {
    expectTypeOf(config.get("config/pool")).toEqualTypeOf<{ size: number } | undefined>();
    expectTypeOf(config.get("config/flags/a")).toEqualTypeOf<{ on: boolean } | undefined>();
    expectTypeOf(config.get("config/limit")).toEqualTypeOf<number | undefined>();
    expectTypeOf(config.get("pool")).toEqualTypeOf<undefined>();
    expectTypeOf(config.get(name)).toEqualTypeOf<
      { size: number } | { on: boolean } | string | number | undefined
    >();
  };
  expect(types).toBeTypeOf("function");
});

test("byKey passes the key only to the formats that set usesKey", () => {
  const echo = (_: unknown, key?: string): string => key ?? "none";
  const plain = { encode: echo, decode: echo };
  const codec = byKey({ "a/*": { ...plain, usesKey: true }, b: plain });
  expect([codec.encode("", "a/1"), codec.decode(bytesOf(""), "a/1")]).toEqual(["a/1", "a/1"]);
  expect([codec.encode("", "b"), codec.decode(bytesOf(""), "b")]).toEqual(["none", "none"]);
});
