// Tests the order in which simple tokens expire, and whose are evicted when a member has too many.

import { expect, test } from "vitest";
import { SimpleTokens } from "./simple-tokens.js";

test("a user who logs in over and over loses only its own oldest tokens", () => {
  const tokens = new SimpleTokens(() => 0, 0, 200);
  const logIn = (user: string, index: number) =>
    String(tokens.issue({ user, index, prefix: tokens.prefix(), revision: 1, isAsked: true }, 0));
  const userOf = (token: string) => tokens.identify(token, 1, 0)?.user;
  const light = logIn("light", 1);
  const heavy = Array.from({ length: 1000 }, (_, i) => logIn("heavy", i + 2));
  expect(tokens.size).toBeLessThanOrEqual(200);
  expect([light, heavy[0], heavy[810], heavy[999]].map(userOf)).toEqual([
    "light",
    undefined,
    "heavy",
    "heavy",
  ]);
});

test("every use extends a token's life, but it changes its place only once per second", () => {
  const tokens = new SimpleTokens(() => 0, 1);
  const [busy] = ["busy", "idle"].map((user, i) =>
    String(tokens.issue({ user, index: i + 1, prefix: tokens.prefix(), revision: 1, isAsked: true }, 0)),
  );
  const orderAfterUse = (nowMs: number): string[] => {
    expect(tokens.identify(busy, 1, nowMs)?.user).toBe("busy");
    return tokens.save(nowMs).map(({ user }) => user);
  };
  expect(orderAfterUse(900)).toEqual(["busy", "idle"]);
  expect(orderAfterUse(1900)).toEqual(["idle", "busy"]);
  expect(tokens.identify(busy, 1, 2901)).toBeUndefined();
});
