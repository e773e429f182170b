// Library functions work as codecs, and codecs that want the key get it.

import { afterAll, beforeAll, expect, test } from "vitest";
import { utf8Text } from "#base";
import type { Client, Codec } from "#client";
import { type EmbeddedMember, newMember } from "../../support/index.js";

let etcd: EmbeddedMember;
let client: Client;

beforeAll(async () => {
  etcd = await newMember("embedded").start();
  client = etcd.client();
});
afterAll(() => etcd.destroy());

/** Has the signature of the `decode` that protobufjs and ts-proto generate. */
function decodeMessage(input: Uint8Array, length?: number): string {
  return utf8Text(input.subarray(0, length));
}

/** Writes "Ada" in every way that a namespace has, and returns what every way of reading gives. */
async function roundTrips(prefix: string, codec: Codec<string>): Promise<unknown[]> {
  const users = client.namespace(prefix).as(codec);
  await users.put("put", "Ada");
  await users.update("update", () => "Ada");
  await users.stm((txn) => txn.put("stm", "Ada"));
  await using view = await client.view(prefix, { codec });
  return [await users.get("put"), (await users.list()).get("update"), view.get(`${prefix}stm`)];
}

test("functions whose second parameter is not a key are called with one argument", async () => {
  const codec = { encode: Buffer.from, decode: decodeMessage } as unknown as Codec<string>;
  expect(await roundTrips("library/", codec)).toEqual(["Ada", "Ada", "Ada"]);
});

test.each([
  { usesKey: true, read: ["Ada put put", "Ada update update", "Ada stm stm"] },
  { usesKey: undefined, read: ["Ada - -", "Ada - -", "Ada - -"] },
])("a codec gets the key only if it asks for it: $usesKey", async ({ usesKey, read }) => {
  const codec: Codec<string> = {
    usesKey,
    encode: (value, key = "-") => `${value} ${key}`,
    decode: (bytes, key = "-") => `${utf8Text(bytes)} ${key}`,
  };
  expect(await roundTrips(`${usesKey}/`, codec)).toEqual(read);
});
