// Tests how header fields are classified and validated.

import { expect, test } from "vitest";
import { FieldKind, HeaderField } from "./header-field.js";

test.each([
  ["connection", FieldKind.ConnectionSpecific],
  ["proxy-connection", FieldKind.ConnectionSpecific],
  ["keep-alive", FieldKind.ConnectionSpecific],
  ["transfer-encoding", FieldKind.ConnectionSpecific],
  ["upgrade", FieldKind.ConnectionSpecific],
  [":protocol", FieldKind.UnknownPseudo],
  ["token", FieldKind.Other],
])("the field %s is classified as RFC 9113 says", (name, kind) => {
  expect(new HeaderField(name, "").kind).toBe(kind);
});

test("a field is valid only if its name is a lowercase token, and its value has no control character but tab", () => {
  const chars = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code));
  expect(chars.filter((char) => new HeaderField(char, "v").valid).join("")).toBe(
    "!#$%&'*+-.0123456789^_`abcdefghijklmnopqrstuvwxyz|~",
  );
  const controls = [...chars.slice(0, 9), ...chars.slice(10, 32), "\x7f"];
  expect(chars.filter((char) => !new HeaderField("n", `v${char}`).valid)).toEqual(controls);
});
