import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { rawText } from "#base";
import type { Host } from "./host.js";
import { askPassword, passwordIn } from "./password.js";

test.each([
  ["secret\r", "secret"],
  ["\x04", ""], // ctrl-D
])("%j at the terminal is the password %j", async (typed, password) => {
  const terminal = new PassThrough();
  const host = { streams: { out: () => {}, err: () => {} }, terminal } as unknown as Host;
  const response = askPassword(host, "Password: ");
  terminal.write(typed);
  expect(await response).toBe(password);
});

test("a password from a file is the whole trimmed line, and must be UTF-8", () => {
  expect(passwordIn(" my pass phrase \r")).toBe("my pass phrase");
  expect(() => passwordIn(rawText(Buffer.from("caf\xe9", "latin1")))).toThrow("not UTF-8");
});
