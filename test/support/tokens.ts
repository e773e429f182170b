// Creates JSON Web Tokens for tests, signed as by a server with `--auth-token=jwt,sign-method=HS256`.

import { createHmac } from "node:crypto";

/** @param claims the token's claims; `exp` defaults to one hour from now */
export function signToken(claims: Readonly<Record<string, unknown>>, secret: string): string {
  const encode = (part: object) => Buffer.from(JSON.stringify(part)).toString("base64url");
  const exp = Math.floor(Date.now() / 1000) + 3600;
  const data = `${encode({ alg: "HS256", typ: "JWT" })}.${encode({ exp, ...claims })}`;
  return `${data}.${createHmac("sha256", secret).update(data).digest("base64url")}`;
}
