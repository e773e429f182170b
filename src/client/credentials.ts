// Manages the client's auth token, and builds the gRPC metadata that carries it. The first call logs in to
// get a token. When the server rejects it, because it has expired or users and roles have changed, the next
// attempt logs in again. Concurrent calls share one login, because each login costs the server a bcrypt hash.
// The `credentials` callback, if there is one, is called before every login.

import {
  ErrAuthNotEnabled,
  ErrAuthOldRevision,
  ErrInvalidAuthToken,
  ErrPermissionDenied,
  ErrUserEmpty,
  StatusCode,
} from "#proto";
import { mustBe, rejectSecretText } from "./check.js";
import type { GivenCredentials, ResolvedConfig } from "./config.js";
import { EtcdError } from "./errors.js";

export type CallMetadata = Readonly<Record<string, string>>;

/** Servers count client requests by this version in their metrics. */
const API_VERSION = "3.7";
/** The metadata of a login request, which carries no token. */
export const WITHOUT_TOKEN: CallMetadata = { "client-api-version": API_VERSION };

/** Exchanges a user name and a password for a token. */
export type Login = (username: string, password: string) => Promise<string>;

export class Credentials {
  private password: string;
  private plain: CallMetadata;
  private leader: CallMetadata;
  /** Whether a call has to wait for a login. */
  isTokenWanted: boolean;
  private fetching: Promise<void> | undefined;

  constructor(
    private readonly config: ResolvedConfig,
    private readonly login: Login,
  ) {
    this.password = config.password ?? "";
    this.plain = metadataWith(config.credentials === undefined ? config.token : undefined);
    this.leader = { ...this.plain, hasleader: "true" };
    this.isTokenWanted = this.canLogIn;
  }

  metadata(requireLeader: boolean): CallMetadata {
    return requireLeader ? this.leader : this.plain;
  }

  /** Logs in. If authentication is disabled in the cluster, this succeeds without a token. */
  fetchToken(): Promise<void> {
    this.fetching ??= this.fetch().finally(() => {
      this.fetching = undefined;
    });
    return this.fetching;
  }

  /**
   * Whether an error is an authentication failure that a retry may fix, either with a new token or, for a
   * user identified by certificate, with the new auth revision. If a new token is needed, the next attempt
   * logs in.
   * @param detail the server's error message
   * @param metadata what the failed call was sent with; by default, the metadata of the latest token
   */
  isRefusal(detail: string, metadata?: CallMetadata): boolean {
    if (detail === ErrAuthOldRevision.message && this.config.token === undefined && !this.canLogIn)
      return true;
    if (!this.canLogIn) return false;
    // Authentication may have been enabled since the last login. Without a token, the server then uses the
    // client certificate's user, who may lack the permission.
    const wasOff = detail === ErrPermissionDenied.message && this.plain["token"] === undefined;
    if (!wasOff && !REJECTIONS.has(detail)) return false;
    // Another call may already have fetched a new token.
    if (metadata === undefined || metadata === this.plain || metadata === this.leader)
      this.isTokenWanted = true;
    return true;
  }

  /** Makes later logins use the new password, if `username` is the client's own user. */
  passwordChanged(username: string, password: string): void {
    if (username === this.config.username) this.password = password;
  }

  private get canLogIn(): boolean {
    const { credentials, token, username } = this.config;
    return credentials !== undefined || (token === undefined && username !== undefined);
  }

  private async fetch(): Promise<void> {
    const given = await this.given();
    const token = "token" in given ? given.token : await this.tokenOf(given.username, given.password);
    this.plain = metadataWith(token);
    this.leader = { ...this.plain, hasleader: "true" };
    this.isTokenWanted = false;
  }

  /** @throws EtcdError Unavailable if the callback fails, so that recipes retry as they do in an outage */
  private async given(): Promise<GivenCredentials> {
    const { credentials, username = "" } = this.config;
    if (credentials === undefined) return { username, password: this.password };
    try {
      const given = await credentials();
      if (typeof given === "object" && given !== null) return given;
      const wanted = "{ username, password } or { token }";
      rejectSecretText(given, "their result", wanted);
      throw mustBe("their result", wanted, given);
    } catch (cause) {
      const text = "etcdclient: the client's `credentials` failed";
      throw new EtcdError(StatusCode.Unavailable, text, undefined, undefined, cause);
    }
  }

  /** Returns undefined if authentication is disabled. */
  private async tokenOf(username: string, password: string): Promise<string | undefined> {
    try {
      return await this.login(username, password);
    } catch (error) {
      if (!(error instanceof EtcdError) || error.row !== ErrAuthNotEnabled) throw error;
      return undefined;
    }
  }
}

const REJECTIONS: ReadonlySet<string> = new Set([
  ErrInvalidAuthToken.message,
  ErrAuthOldRevision.message,
  ErrUserEmpty.message,
  // The Maintenance service of etcd 3.5 returns its internal error.
  "auth: invalid auth token",
]);

function metadataWith(token: string | undefined): CallMetadata {
  return token === undefined ? { ...WITHOUT_TOKEN } : { ...WITHOUT_TOKEN, token };
}
