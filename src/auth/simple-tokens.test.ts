// Tests whose simple tokens are evicted when a member has too many.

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
