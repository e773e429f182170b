// Parses the value of --auth-token, which selects the token provider. It is `simple`,
// `jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=10m`, or empty to disable tokens.

import { parseDuration, ValueError } from "#base";

export type TokenOptions =
  | { readonly kind: "simple" | "none" }
  | {
      readonly kind: "jwt";
      readonly signMethod: string;
      /** Empty if it was not given. The same applies to `privateKeyFile`. */
      readonly publicKeyFile: string;
      readonly privateKeyFile: string;
      readonly ttlMs: number;
      /** The names of unrecognized options. etcd logs a warning for them and continues. */
      readonly unknown: readonly string[];
    };

const JWT_TTL = "5m";

/** Returns undefined for a value that etcd rejects with `auth: invalid auth options`. */
export function parseTokenOptions(text: string): TokenOptions | undefined {
  const [kind, ...pairs] = text.split(",");
  const options = new Map<string, string>();
  for (const pair of pairs) {
    const parts = pair.split("=");
    if (parts.length !== 2 || options.has(parts[0])) return undefined;
    options.set(parts[0], parts[1]);
  }
  if (kind === "simple") return { kind };
  if (kind === "") return { kind: "none" };
  return kind === "jwt" ? parseJwtOptions(options) : undefined;
}

function parseJwtOptions(options: Map<string, string>): TokenOptions | undefined {
  const consume = (name: string) => {
    const value = options.get(name) ?? "";
    options.delete(name);
    return value;
  };
  const signMethod = consume("sign-method");
  const publicKeyFile = consume("pub-key");
  const privateKeyFile = consume("priv-key");
  const ttlMs = parseMs(consume("ttl") || JWT_TTL);
  if (signMethod === "" || ttlMs === undefined) return undefined;
  return { kind: "jwt", signMethod, publicKeyFile, privateKeyFile, ttlMs, unknown: [...options.keys()] };
}

function parseMs(duration: string): number | undefined {
  try {
    return parseDuration(duration) / 1e6;
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}
