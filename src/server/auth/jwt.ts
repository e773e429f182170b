// Issues and verifies JSON Web Tokens (RFC 7519). A token contains the user, the auth revision at login and
// an expiry time, so no member has to store it: any member with the public key can verify it. After a change
// of users or roles its revision is outdated, and the client logs in again.
//
// Verifying a signature costs up to 0.1 ms, so valid tokens are cached.

import { Identity, type Login, type TokenProvider } from "#auth";
import type { Clock } from "#base";
import { parseObject } from "#cluster";
import { ErrTokenVerifyOnly, type RpcError } from "#proto";
import type { JwtSigner } from "./jwt-keys.js";

/** Longer tokens are rejected without being parsed. */
const TOKEN_CHARS_MAX = 16 * 1024;
/** Valid tokens that are cached; the oldest is dropped first. */
const TOKENS_KEPT_MAX = 10_000;

interface VerifiedToken {
  readonly identity: Identity;
  /** Seconds since 1970, as in the token. */
  readonly notBefore: number;
  readonly expires: number;
}

export class JwtTokens implements TokenProvider {
  private readonly verified = new Map<string, VerifiedToken>();

  constructor(
    private readonly signer: JwtSigner,
    private readonly ttlMs: number,
    private readonly clock: Clock,
  ) {}

  issue(login: Login): string | RpcError {
    const { sign, algorithm } = this.signer;
    if (sign === undefined) return ErrTokenVerifyOnly;
    if (!login.isAsked) return "";
    const exp = Math.floor((this.clock.wallTime() + this.ttlMs) / 1000);
    const claims = { exp, revision: login.revision, username: login.user };
    const data = `${encodePart({ alg: algorithm, typ: "JWT" })}.${encodePart(claims)}`;
    return `${data}.${sign(data).toString("base64url")}`;
  }

  identify(token: string): Identity | undefined {
    const found = this.verified.get(token) ?? this.verify(token);
    if (found === undefined) return undefined;
    const now = this.clock.wallTime() / 1000;
    return now >= found.notBefore && now < found.expires ? found.identity : undefined;
  }

  clear(): void {
    this.verified.clear();
  }

  private verify(token: string): VerifiedToken | undefined {
    if (token.length > TOKEN_CHARS_MAX) return undefined;
    const parts = /^([\w-]+)\.([\w-]+)\.([\w-]+)$/.exec(token);
    if (parts === null || decodePart(parts[1])?.["alg"] !== this.signer.algorithm) return undefined;
    const signature = Buffer.from(parts[3], "base64url");
    if (!this.signer.verify(`${parts[1]}.${parts[2]}`, signature)) return undefined;
    const found = readClaims(decodePart(parts[2]));
    if (found !== undefined) this.remember(token, found);
    return found;
  }

  private remember(token: string, found: VerifiedToken): void {
    if (this.verified.size >= TOKENS_KEPT_MAX) {
      const [oldest] = this.verified.keys();
      this.verified.delete(oldest);
    }
    this.verified.set(token, found);
  }
}

type Claims = Readonly<Record<string, unknown>>;

/** A token that another application has signed may have no expiry time. */
function readClaims(claims: Claims | undefined): VerifiedToken | undefined {
  const { username, revision, nbf = 0, exp = Number.POSITIVE_INFINITY } = claims ?? {};
  if (typeof username !== "string" || typeof nbf !== "number" || typeof exp !== "number") return undefined;
  if (typeof revision !== "number" || !Number.isSafeInteger(revision) || revision < 0) return undefined;
  return { identity: new Identity(username, revision), notBefore: nbf, expires: exp };
}

function encodePart(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString("base64url");
}

function decodePart(part: string): Claims | undefined {
  return parseObject(Buffer.from(part, "base64url").toString());
}
