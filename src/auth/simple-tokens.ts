// etcd's "simple" auth tokens, which members hold in memory. A token consists of 16 random letters, a dot,
// and the index of the log entry before the login's. Every member, including those that run the Go etcd,
// derives the same token from the login entry, so a client can use it with any member. Each member expires a
// token that it has not seen for the TTL.
//
// The map is kept in least-recently-used order, to within a second, so the tokens that expire next come first.
// V8 leaves a deleted entry in its hash chain until the table is rebuilt. Moving a busy token on every use would
// therefore cost time in proportion to the number of tokens.

import { ErrAuthFailed, type RpcError } from "#proto";
import { Identity } from "./identity.js";
import type { KeptToken, Login, TokenProvider } from "./tokens.js";

const LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const LETTER_COUNT = 16;

export const TOKEN_TTL_SECONDS = 300;
/** Above this number of tokens, some are evicted. */
export const SIMPLE_TOKENS_MAX = 100_000;
/** An eviction visits all tokens, so it makes room for many logins. */
const KEPT_PART = 0.98;
/** A token moves to the end of the map at its first use in each period of this length. */
const ORDER_PERIOD_MS = 1000;

interface SimpleToken {
  identity: Identity;
  usedMs: number;
}

export class SimpleTokens implements TokenProvider {
  private readonly ttlMs: number;
  private readonly tokens = new Map<string, SimpleToken>();

  /**
   * @param random returns a cryptographically random integer in [0, below)
   * @param ttlSeconds 0 means `TOKEN_TTL_SECONDS`, as on etcd's command line
   */
  constructor(
    private readonly random: (below: number) => number,
    ttlSeconds: number,
    private readonly tokensMax = SIMPLE_TOKENS_MAX,
  ) {
    this.ttlMs = (ttlSeconds || TOKEN_TTL_SECONDS) * 1000;
  }

  get size(): number {
    return this.tokens.size;
  }

  prefix(): string {
    let letters = "";
    for (let i = 0; i < LETTER_COUNT; i++) letters += LETTERS[this.random(LETTERS.length)];
    return letters;
  }

  issue(login: Login, nowMs: number): string | RpcError {
    // A member that is configured for another token type sends no random prefix. Without one, the token could
    // be guessed.
    if (login.prefix.length < LETTER_COUNT) return ErrAuthFailed;
    const token = `${login.prefix}.${login.index - 1}`;
    this.tokens.set(token, { identity: new Identity(login.user, login.revision), usedMs: nowMs });
    for (const [oldest, found] of this.tokens) {
      if (!this.hasExpired(found, nowMs)) break;
      this.tokens.delete(oldest);
    }
    if (this.tokens.size > this.tokensMax) this.evictTo(Math.ceil(KEPT_PART * this.tokensMax));
    return token;
  }

  identify(token: string, revision: number, nowMs: number): Identity | undefined {
    const found = this.tokens.get(token);
    if (found === undefined || this.hasExpired(found, nowMs)) return undefined;
    if (Math.floor(nowMs / ORDER_PERIOD_MS) !== Math.floor(found.usedMs / ORDER_PERIOD_MS)) {
      this.tokens.delete(token);
      this.tokens.set(token, found);
    }
    found.usedMs = nowMs;
    // A simple token always represents the user at the current auth revision. Changes that must invalidate it
    // delete it instead.
    if (found.identity.revision !== revision) found.identity = new Identity(found.identity.user, revision);
    return found.identity;
  }

  issuedAt(token: string): number {
    const index = /^[a-zA-Z]+\.(\d{1,15})$/.exec(token)?.[1];
    return index === undefined ? 0 : Number(index) + 1;
  }

  forgetUser(user: string): void {
    for (const [token, { identity }] of this.tokens) if (identity.user === user) this.tokens.delete(token);
  }

  clear(): void {
    this.tokens.clear();
  }

  save(nowMs: number): KeptToken[] {
    return Array.from(this.tokens, ([token, { identity, usedMs }]) => ({
      token,
      user: identity.user,
      idleMs: nowMs - usedMs,
    }));
  }

  restore(tokens: readonly KeptToken[], savedMs: number): void {
    // `identify` replaces revision 0 with the current auth revision.
    for (const { token, user, idleMs } of tokens)
      this.tokens.set(token, { identity: new Identity(user, 0), usedMs: savedMs - idleMs });
  }

  /** Evicts the least recently used tokens of the users who have more than an equal share. */
  private evictTo(size: number): void {
    const counts = new Map<string, number>();
    for (const { identity } of this.tokens.values())
      counts.set(identity.user, (counts.get(identity.user) ?? 0) + 1);
    for (const [token, { identity }] of this.tokens) {
      if (this.tokens.size <= size) return;
      const count = counts.get(identity.user) ?? 0;
      if (count <= size / counts.size) continue;
      counts.set(identity.user, count - 1);
      this.tokens.delete(token);
    }
  }

  private hasExpired(token: SimpleToken, nowMs: number): boolean {
    return nowMs - token.usedMs > this.ttlMs;
  }
}
