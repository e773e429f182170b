// Tokens that the reference etcd signed are valid for ours, and the other way round, with every algorithm
// that both have.

import { generateKeyPairSync, type KeyObject, randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { Identity } from "#auth";
import { NODE_CLOCK } from "#base";
import { rpcpb } from "#proto";
import { JwtTokens } from "../../../src/server/auth/jwt.js";
import { createJwtSigner } from "../../../src/server/auth/jwt-keys.js";
import { have, newMember, TestClient } from "../../support/index.js";

const AUTH = rpcpb.Auth.method;
const folder = mkdtempSync(join(tmpdir(), "etcd-jwt-"));
afterAll(() => rmSync(folder, { recursive: true }));

const pemOf = (key: KeyObject) => Buffer.from(key.export({ type: "pkcs8", format: "pem" }));
const rsa = pemOf(generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey);
const curve = (namedCurve: string) => pemOf(generateKeyPairSync("ec", { namedCurve }).privateKey);

const KEYS: Readonly<Record<string, Buffer>> = {
  RS256: rsa,
  RS512: rsa,
  PS384: rsa,
  ES256: curve("P-256"),
  ES384: curve("P-384"),
  ES512: curve("P-521"),
  HS256: randomBytes(48),
};

test.runIf(have("reference")).each(Object.keys(KEYS))("%s", async (algorithm) => {
  const file = join(folder, algorithm);
  writeFileSync(file, KEYS[algorithm]);
  const options = `--auth-token=jwt,sign-method=${algorithm},priv-key=${file}`;
  const member = newMember("reference", ["--bcrypt-cost=4", options]);
  await member.start();
  const client = new TestClient(member.endpoint);
  try {
    await client.must(AUTH.userAdd, { name: "root", password: "pw" });
    await client.must(AUTH.userGrantRole, { user: "root", role: "root" });
    await client.must(AUTH.authEnable, {});
    const theirs = await client.must(AUTH.authenticate, { name: "root", password: "pw" });

    const signer = createJwtSigner(algorithm, { publicKey: undefined, privateKey: KEYS[algorithm] });
    const tokens = new JwtTokens(signer, 60_000, NODE_CLOCK);
    expect(tokens.identify(theirs.token)).toEqual(new Identity("root", 3));

    const token = tokens.issue({ user: "root", revision: 3, prefix: "", index: 1, isAsked: true }) as string;
    const { users } = await client.must(AUTH.userList, {}, { metadata: { token } });
    expect(users).toEqual(["root"]);
  } finally {
    client.close();
    await member.destroy();
  }
});
