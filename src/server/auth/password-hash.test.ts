import { expect, test } from "vitest";
import { Secret } from "#base";
import { OWN_ACCOUNT } from "#fairness";
import { ErrCanceled, ErrPasswordTooLong, ErrRequestTooManyRequests } from "#proto";
import { type Claimant, isBcryptCost, PasswordHasher, significantPart } from "./password-hash.js";

const WAITING_MAX = 64;
const CLIENT: Claimant = {
  account: OWN_ACCOUNT,
  call: { cancelled: false },
  rejection: () => ErrRequestTooManyRequests,
};
const hasher = new PasswordHasher(4, WAITING_MAX, 1);

async function hashOf(password: string): Promise<Secret> {
  const base64 = await hasher.hash(new Secret(password), CLIENT);
  if (typeof base64 !== "string") throw new Error(base64.message);
  return new Secret(Buffer.from(base64, "base64").toString());
}

test("a password matches its own hash only, which is written as etcd writes it", async () => {
  const hash = await hashOf("correct horse");
  expect(hash.reveal()).toMatch(/^\$2a\$04\$[./A-Za-z0-9]{53}$/);
  expect(await hasher.verify(new Secret("correct horse"), hash, CLIENT)).toBe(true);
  expect(await hasher.verify(new Secret("correct horsf"), hash, CLIENT)).toBe(false);
  expect(await hasher.verify(new Secret(""), hash, CLIENT)).toBe(false);
});

test("a hash that Go's etcd wrote is understood", async () => {
  const hash = new Secret("$2a$04$77dqtR1/CHW9NYWWWSmHlOoRY8GsN1QzRU9N/wjZeySehSAk3V0JC");
  expect(await hasher.verify(new Secret("p4ssw0rd"), hash, CLIENT)).toBe(true);
  expect(await hasher.verify(new Secret("p4ssw0re"), hash, CLIENT)).toBe(false);
});

test("nothing matches an empty password, a missing hash or an invalid hash", async () => {
  const empty = await hashOf("");
  expect(await hasher.verify(new Secret(""), empty, CLIENT)).toBe(false);
  for (const hash of ["", "garbage", "$2a$04$short"]) {
    expect(await hasher.verify(new Secret("any"), new Secret(hash), CLIENT)).toBe(false);
    expect(await hasher.verify(new Secret(""), new Secret(hash), CLIENT)).toBe(false);
  }
});

test("a password that bcrypt would truncate is rejected, whatever its characters", async () => {
  expect(typeof (await hasher.hash(new Secret("x".repeat(72)), CLIENT))).toBe("string");
  expect(await hasher.hash(new Secret("x".repeat(73)), CLIENT)).toBe(ErrPasswordTooLong);
  expect(await hasher.hash(new Secret("ü".repeat(37)), CLIENT)).toBe(ErrPasswordTooLong);
  expect(await hasher.hash(new Secret("x".repeat(1_000_000)), CLIENT)).toBe(ErrPasswordTooLong);
});

test("what is kept of a long password begins with the bytes that bcrypt uses", () => {
  const used = (password: string) => Buffer.from(password).subarray(0, 72).toString("hex");
  for (const password of ["x".repeat(100), "ü".repeat(100), `${"x".repeat(71)}😀`, `${"x".repeat(70)}😀x`])
    expect(used(significantPart(password))).toBe(used(password));
});

test("a flood beyond the queue is rejected, and queued requests are served", async () => {
  const flooded = new PasswordHasher(4, WAITING_MAX, 2);
  const responses = Array.from({ length: WAITING_MAX + 5 }, () => flooded.hash(new Secret("x"), CLIENT));
  const refused = (await Promise.all(responses)).filter((response) => response === ErrRequestTooManyRequests);
  expect(refused).toHaveLength(3);
  expect(typeof (await flooded.hash(new Secret("x"), CLIENT))).toBe("string");
});

test("concurrent logins with an already verified password do not wait for each other", async () => {
  const hash = await hashOf("shared");
  expect(await hasher.verify(new Secret("shared"), hash, CLIENT)).toBe(true);
  const logins = Array.from({ length: WAITING_MAX + 5 }, () =>
    hasher.verify(new Secret("shared"), hash, CLIENT),
  );
  expect(new Set(await Promise.all(logins))).toEqual(new Set([true]));
  expect(await hasher.verify(new Secret("shared"), await hashOf("changed"), CLIENT)).toBe(false);
  // A user without a password, and one that is made of a known hash and its password.
  expect(await hasher.verify(new Secret(`${hash.reveal()}shared`), new Secret(""), CLIENT)).toBe(false);
});

test("only bcrypt costs from 4 to 31 are valid", () => {
  expect([3, 4, 10, 31, 32].map(isBcryptCost)).toEqual([false, true, true, true, false]);
});

test("a flood of passwords neither delays nor displaces those of another client", async () => {
  const flooded = new PasswordHasher(4, WAITING_MAX, 1);
  const served: string[] = [];
  const ask = async (client: string): Promise<void> => {
    const claimant = {
      account: { client },
      call: { cancelled: false },
      rejection: () => ErrRequestTooManyRequests,
    };
    if (typeof (await flooded.hash(new Secret("x"), claimant)) === "string") served.push(client);
  };
  await Promise.all([...Array.from({ length: 2 * WAITING_MAX }, () => ask("greedy")), ask("light")]);
  expect(served).toHaveLength(WAITING_MAX + 1);
  expect(served.slice(0, 4)).toContain("light");
});

test("a cancelled call is released before its turn, and keeps no thread", async () => {
  const call = { cancelled: false };
  const password = new Secret("x");
  const running = hasher.hash(password, CLIENT);
  const waiting = hasher.hash(password, { account: { client: "a" }, call, rejection: () => ErrCanceled });
  call.cancelled = true;
  hasher.dropCancelled();
  expect(await Promise.race([running, waiting])).toBe(ErrCanceled);
  await running;
  expect(typeof (await hasher.hash(password, CLIENT))).toBe("string");
});
