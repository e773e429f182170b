// Tests the order in which simple tokens expire, and whose are evicted when a member has too many.

import { expect, test } from "vitest";
import { ErrAuthFailed } from "#proto";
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
  expect(orderAfterUse(800)).toEqual(["busy", "idle"]);
  expect(orderAfterUse(900)).toEqual(["busy", "idle"]);
  expect(orderAfterUse(1900)).toEqual(["idle", "busy"]);
  expect(tokens.identify(busy, 1, 2901)).toBeUndefined();
});

const LOGIN = { user: "alice", index: 8, prefix: "abcdefghijklmnop", revision: 1, isAsked: true };

test("a token needs a whole random prefix, and names the entry before its login", () => {
  const tokens = new SimpleTokens(() => 0, 1);
  expect(tokens.issue({ ...LOGIN, prefix: LOGIN.prefix.slice(1) }, 0)).toBe(ErrAuthFailed);
  expect(tokens.issue(LOGIN, 0)).toBe("abcdefghijklmnop.7");
  const texts = ["ab.7", "ab.123", "ab.", ".7", "1ab.7", "ab.7x"];
  expect(texts.map((text) => tokens.issuedAt(text))).toEqual([8, 124, 0, 0, 0, 0]);
});

test("a login frees the tokens that have expired, and no others", () => {
  const tokens = new SimpleTokens(() => 0, 1);
  const sizes = [0, 1000, 1001].map((nowMs, index) => {
    tokens.issue({ ...LOGIN, index }, nowMs);
    return tokens.size;
  });
  expect(sizes).toEqual([1, 2, 2]);
});

test.each([
  [5700, "alice"],
  [5701, undefined],
])("a restored token keeps its idle time, so that at %i ms it identifies %s", (nowMs, user) => {
  const [before, after] = [new SimpleTokens(() => 0, 1), new SimpleTokens(() => 0, 1)];
  const token = String(before.issue(LOGIN, 100));
  after.restore(before.save(400), 5000);
  expect(after.identify(token, 1, nowMs)?.user).toBe(user);
});

/** Logs in once for each letter, as the user of that name, and returns the users of the remaining tokens. */
function remainingAfter(users: string, tokensMax: number): string {
  const tokens = new SimpleTokens(() => 0, 0, tokensMax);
  for (const [index, user] of [...users].entries()) tokens.issue({ ...LOGIN, user, index }, 0);
  return tokens.save(0).reduce((text, { user }) => text + user, "");
}

test.each([
  ["none at the limit", { a: 100 }, { a: 100 }],
  ["down to 98 % of the limit once it is exceeded", { a: 101 }, { a: 98 }],
  ["none of a user with exactly an equal share", { a: 49, b: 52 }, { a: 49, b: 49 }],
  ["those of a user only until it has an equal share", { a: 50, b: 51 }, { a: 49, b: 49 }],
])("of the tokens, a member evicts %s", (_, logins, remaining) => {
  const lettersOf = (counts: Record<string, number>): string =>
    Object.entries(counts).reduce((text, [user, count]) => text + user.repeat(count), "");
  expect(remainingAfter(lettersOf(logins), 100)).toBe(lettersOf(remaining));
});
