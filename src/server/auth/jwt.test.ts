import { createHmac, generateKeyPairSync, type KeyObject, randomBytes } from "node:crypto";
import { jwtVerify, SignJWT } from "jose";
import { describe, expect, test } from "vitest";
import { Identity } from "#auth";
import { ErrTokenVerifyOnly } from "#proto";
import { ManualClock } from "#testing";
import { JwtTokens } from "./jwt.js";
import { createJwtSigner, type JwtKeyFiles } from "./jwt-keys.js";

interface Pair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

const RSA = generateKeyPairSync("rsa", { modulusLength: 2048 });
const P256 = generateKeyPairSync("ec", { namedCurve: "P-256" });
const KEYS: Readonly<Record<string, Pair>> = {
  RS256: RSA,
  RS384: RSA,
  RS512: RSA,
  PS256: RSA,
  PS384: RSA,
  PS512: RSA,
  ES256: P256,
  ES384: generateKeyPairSync("ec", { namedCurve: "P-384" }),
  ES512: generateKeyPairSync("ec", { namedCurve: "P-521" }),
  EdDSA: generateKeyPairSync("ed25519"),
};
const SECRET = randomBytes(64);

function publicPem({ publicKey }: Pair): Buffer {
  return Buffer.from(publicKey.export({ type: "spki", format: "pem" }));
}

function privatePem({ privateKey }: Pair): Buffer {
  return Buffer.from(privateKey.export({ type: "pkcs8", format: "pem" }));
}

function filesOf(algorithm: string): JwtKeyFiles {
  if (algorithm.startsWith("HS")) return { publicKey: undefined, privateKey: SECRET };
  return { publicKey: publicPem(KEYS[algorithm]), privateKey: privatePem(KEYS[algorithm]) };
}

const clock = new ManualClock();
clock.advance(1_800_000_000_000);
const nowSeconds = () => Math.floor(clock.wallTime() / 1000);

function tokensOf(algorithm: string, files = filesOf(algorithm)): JwtTokens {
  return new JwtTokens(createJwtSigner(algorithm, files), 300_000, clock);
}

function login(tokens: JwtTokens, user = "alice", revision = 7): string {
  const token = tokens.issue({ user, revision, prefix: "", index: 1, isAsked: true });
  if (typeof token !== "string") throw new Error(token.message);
  return token;
}

test("key files may be in UTF-16, as PowerShell saves them", () => {
  const saved = (pem: Buffer): Buffer => Buffer.from(`\ufeff${pem}`, "utf16le");
  const { publicKey, privateKey } = KEYS["ES256"];
  const files = {
    publicKey: saved(publicPem({ publicKey, privateKey })),
    privateKey: saved(privatePem({ publicKey, privateKey })),
  };
  expect(tokensOf("ES256").identify(login(tokensOf("ES256", files)))).toEqual(new Identity("alice", 7));
});

const ALGORITHMS = [...Object.keys(KEYS), "HS256", "HS384", "HS512"];

describe.each(ALGORITHMS)("%s", (algorithm) => {
  const key = (part: keyof Pair) => (algorithm.startsWith("HS") ? SECRET : KEYS[algorithm][part]);

  test("a token names its user at the revision of the login, and others can read it", async () => {
    const tokens = tokensOf(algorithm);
    const token = login(tokens);
    expect(tokens.identify(token)).toEqual(new Identity("alice", 7));
    const options = { currentDate: new Date(clock.wallTime()) };
    const { payload, protectedHeader } = await jwtVerify(token, key("publicKey"), options);
    expect(payload).toEqual({ username: "alice", revision: 7, exp: nowSeconds() + 300 });
    expect(protectedHeader).toEqual({ alg: algorithm, typ: "JWT" });
  });

  test("a token that another program signed is accepted", async () => {
    const token = await new SignJWT({ username: "zoé", revision: 3 })
      .setProtectedHeader({ alg: algorithm })
      .sign(key("privateKey"));
    expect(tokensOf(algorithm).identify(token)).toEqual(new Identity("zoé", 3));
  });

  test("one changed character makes a token invalid", () => {
    const token = login(tokensOf(algorithm));
    const tokens = tokensOf(algorithm);
    for (const at of [5, token.indexOf(".") + 5, token.lastIndexOf(".") + 5]) {
      const other = token[at] === "A" ? "B" : "A";
      expect(tokens.identify(token.slice(0, at) + other + token.slice(at + 1))).toBeUndefined();
    }
  });
});

const encode = (value: unknown) => Buffer.from(JSON.stringify(value)).toString("base64url");

describe("a token of another kind is rejected", () => {
  const claims = { username: "root", revision: 1 };

  test("if it is unsigned, whatever it claims", () => {
    for (const alg of ["none", "None", "", undefined, null, "RS256"]) {
      for (const signature of ["", "AAAA"]) {
        const token = `${encode({ alg, typ: "JWT" })}.${encode(claims)}.${signature}`;
        expect(tokensOf("RS256").identify(token)).toBeUndefined();
      }
    }
  });

  test("if it is signed with the public key as a shared secret", () => {
    for (const alg of ["HS256", "RS256"]) {
      const data = `${encode({ alg, typ: "JWT" })}.${encode(claims)}`;
      const signature = createHmac("sha256", publicPem(RSA)).update(data).digest("base64url");
      expect(tokensOf("RS256").identify(`${data}.${signature}`)).toBeUndefined();
    }
  });

  test("if it is signed with the right key and another algorithm", () => {
    expect(tokensOf("RS256").identify(login(tokensOf("RS512")))).toBeUndefined();
    expect(tokensOf("RS256").identify(login(tokensOf("PS256")))).toBeUndefined();
    expect(tokensOf("HS256").identify(login(tokensOf("HS512")))).toBeUndefined();
  });

  test("if it is malformed or huge", () => {
    const token = login(tokensOf("HS256"));
    const [header, payload, signature] = token.split(".");
    const malformed = ["", ".", "..", "a.b.c", "abcdefghijklmnop.17", `${token}.`, `${token}=`, ` ${token}`];
    malformed.push(`${header}.${signature}`, `${header}..${signature}`, `${payload}.${header}.${signature}`);
    malformed.push(login(tokensOf("HS256"), "x".repeat(20_000)));
    for (const text of malformed) expect(tokensOf("HS256").identify(text)).toBeUndefined();
  });

  test("if it is signed, but lacks a valid user or revision", async () => {
    const wrong: object[] = [{}, { username: "root" }, { revision: 1 }];
    for (const username of [1, null, ["root"], { a: 1 }]) wrong.push({ username, revision: 1 });
    for (const revision of ["1", null, -1, 1.5, 1e300]) wrong.push({ username: "root", revision });
    wrong.push({ ...claims, exp: "never" }, { ...claims, exp: null }, { ...claims, nbf: "always" });
    for (const payload of [...wrong, [], "text", 5, null]) {
      const data = `${encode({ alg: "HS256" })}.${encode(payload)}`;
      const token = `${data}.${createHmac("sha256", SECRET).update(data).digest("base64url")}`;
      expect(tokensOf("HS256").identify(token), JSON.stringify(payload)).toBeUndefined();
    }
  });
});

test("a token expires on time, whether it is cached or not", () => {
  const tokens = tokensOf("ES256");
  const token = login(tokens);
  clock.advance(299_000);
  expect(tokens.identify(token)).toBeDefined();
  clock.advance(2000);
  expect(tokens.identify(token)).toBeUndefined();
  expect(tokensOf("ES256").identify(token)).toBeUndefined();
});

test("a token is not valid before its not-before time", async () => {
  const claims = { username: "a", revision: 1, nbf: nowSeconds() + 10 };
  const token = await new SignJWT(claims).setProtectedHeader({ alg: "HS256" }).sign(SECRET);
  const tokens = tokensOf("HS256");
  expect(tokens.identify(token)).toBeUndefined();
  clock.advance(10_000);
  expect(tokens.identify(token)).toBeDefined();
});

test("a member with a public key alone verifies and does not sign", () => {
  const files = { publicKey: publicPem(RSA), privateKey: undefined };
  const tokens = tokensOf("RS256", files);
  expect(tokens.identify(login(tokensOf("RS256")))).toBeDefined();
  const issued = tokens.issue({ user: "a", revision: 1, prefix: "", index: 1, isAsked: true });
  expect(issued).toBe(ErrTokenVerifyOnly);
});

test("a member that did not receive the login signs no token", () => {
  expect(tokensOf("RS256").issue({ user: "a", revision: 1, prefix: "", index: 1, isAsked: false })).toBe("");
});

test("unsuitable keys are rejected at startup, with the cause", () => {
  const none = { publicKey: undefined, privateKey: undefined };
  const other = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const refusal = (algorithm: string, files: JwtKeyFiles) => {
    try {
      createJwtSigner(algorithm, files);
      return "accepted";
    } catch (error) {
      return (error as Error).message;
    }
  };
  const garbage = Buffer.from("garbage");
  expect([
    refusal("none", none),
    refusal("toString", none),
    refusal("RS256", none),
    refusal("HS256", none),
    refusal("HS256", { publicKey: publicPem(RSA), privateKey: undefined }),
    refusal("RS256", { publicKey: publicPem(other), privateKey: privatePem(RSA) }),
    refusal("RS256", { publicKey: garbage, privateKey: undefined }),
    refusal("RS256", { publicKey: undefined, privateKey: publicPem(RSA) }),
    refusal("RS256", filesOf("ES256")),
    refusal("ES384", filesOf("ES256")),
  ]).toMatchInlineSnapshot(`
    [
      "auth: invalid auth options",
      "auth: invalid auth options",
      "auth: missing key data",
      "auth: missing key data",
      "auth: missing key data",
      "auth: public and private keys don't match",
      "invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key",
      "invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key",
      "invalid key: RS256 needs rsa, the private key is ec prime256v1",
      "invalid key: ES384 needs secp384r1, the private key is ec prime256v1",
    ]
  `);
});
