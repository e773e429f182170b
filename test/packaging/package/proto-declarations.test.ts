// The reader of .proto files behind tools/missing-surface.mjs.

import { resolve } from "node:path";
import { expect, test } from "vitest";

const { declarationsOf } = await import(
  resolve(import.meta.dirname, "../../../tools/proto-declarations.mjs")
);

test("RPCs, fields and enum values are listed with their scope, and options and comments are not", () => {
  const source = `syntax = "proto3";
    package p;
    service KV { rpc Put(A) returns (B) { option (http) = { post: "/v3/{a};" body: "*" }; } }
    message A {
      option (version) = 3; // int64 old = 9;
      enum Order { NONE = 0; }
      oneof choice { bytes key = 1 [(since) = "3.8"]; }
      /* reserved */ map<string, int64> counts = 2;
    }`;
  expect(declarationsOf(source)).toEqual([
    "rpc p.KV.Put",
    "value p.A.Order.NONE = 0",
    "field p.A.key = 1",
    "field p.A.counts = 2",
  ]);
});
