// Builds what a member needs to authenticate users: the token provider that --auth-token selects, with its
// key files, and the password hasher with the cost from --bcrypt-cost.

import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { NO_TOKENS, parseTokenOptions, SimpleTokens, type TokenOptions, type TokenProvider } from "#auth";
import { type Clock, errorText, type Logger } from "#base";
import { ConfigError, type EtcdConfig, orConfigError } from "#config";
import { BCRYPT_COST_DEFAULT, createJwtSigner, isBcryptCost, JwtTokens, PasswordHasher } from "#server";

/** @throws ConfigError for invalid options, with etcd's message, and for keys that cannot be used */
export function createTokens(config: EtcdConfig, clock: Clock, logger: Logger): TokenProvider {
  const options = parseTokenOptions(config.authToken);
  if (options === undefined) throw new ConfigError("auth: invalid auth options");
  if (options.kind === "jwt") return createJwtTokens(options, clock, logger);
  if (options.kind === "simple")
    return new SimpleTokens((below) => randomInt(below), config.authTokenTtlMs / 1000);
  logger.warn("users cannot log in with passwords, because --auth-token is empty", {});
  return NO_TOKENS;
}

function createJwtTokens(options: TokenOptions & { kind: "jwt" }, clock: Clock, logger: Logger): JwtTokens {
  for (const name of options.unknown) logger.warn("unknown token option", { option: name });
  const [publicKey, privateKey] = [options.publicKeyFile, options.privateKeyFile].map(readKey);
  const signer = orConfigError(() => createJwtSigner(options.signMethod, { publicKey, privateKey }));
  return new JwtTokens(signer, options.ttlMs, clock);
}

function readKey(file: string): Uint8Array | undefined {
  if (file === "") return undefined;
  const explain = (error: unknown) => `--auth-token: cannot read the key: ${errorText(error, file)}`;
  return orConfigError(() => readFileSync(file), explain);
}

export function createPasswords({ bcryptCost }: EtcdConfig, logger: Logger): PasswordHasher {
  if (isBcryptCost(bcryptCost)) return new PasswordHasher(bcryptCost);
  logger.warn("use default bcrypt cost instead of the invalid given cost", {
    "default-cost": BCRYPT_COST_DEFAULT,
    "given-cost": bcryptCost,
  });
  return new PasswordHasher(BCRYPT_COST_DEFAULT);
}
