import { format, inspect } from "node:util";
import { expect, test } from "vitest";
import { Secret } from "./index.js";

test("a secret is masked however it is printed", () => {
  const secret = new Secret("hunter2");
  const holder = { name: "alice", password: secret, all: [secret] };
  const printed = [
    `${secret}`,
    String(secret),
    JSON.stringify(holder),
    JSON.stringify(structuredClone(Object.entries(secret))),
    inspect(holder, { showHidden: true, depth: 9, customInspect: true }),
    inspect(holder, { showHidden: true, depth: 9, customInspect: false }),
    format("%s %o %O %j", secret, secret, holder, holder),
    new Error("login failed", { cause: holder }).stack,
  ].join("\n");
  expect(printed).not.toContain("hunter2");
  expect(`${secret}`).toBe("[secret]");
  expect(secret.reveal()).toBe("hunter2");
});
