// Redacts passwords from command lines and environment variables before they appear in the log or on the
// debug endpoints.

/** The placeholder for a password. */
const HIDDEN = "***";

/**
 * @param name the name of a flag or variable, which need not be ours: container images of etcd define
 *   ETCD_ROOT_PASSWORD, and backup scripts such variables as ETCD_S3_SECRET_KEY
 */
export function withoutPassword(name: string, value: string): string {
  if (/pass|pwd|secret|access[-_]key|session[-_]token/i.test(name) || hasPrivateKey(value)) return HIDDEN;
  if (/backup[-_]url$/i.test(name)) return withoutUrlPassword(value);
  return /[-_]user$|_auth$/i.test(name) ? value.replace(/:.*/s, `:${HIDDEN}`) : value;
}

/** Redacts `SCHEME://USER:PASSWORD@`. A secret key often contains an unescaped slash. An ARN has no password. */
export function withoutUrlPassword(url: string): string {
  return url.replace(/^(\w+:\/\/(?!arn:)[^/:]*):.*@/s, `$1:${HIDDEN}@`);
}

/** Whether a string contains a private key, as it does if one was mistaken for a public key or a path. */
export function hasPrivateKey(text: string): boolean {
  return /AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY-----/i.test(text);
}

/** Redacts a command line. A flag's value either follows `=` or is the next argument. */
export function withoutPasswords(args: readonly string[]): string[] {
  return args.map((arg, i) => {
    const at = arg.indexOf("=");
    if (arg.startsWith("-") && at > 0)
      return `${arg.slice(0, at)}=${withoutPassword(arg.slice(0, at), arg.slice(at + 1))}`;
    const before = args[i - 1] ?? "";
    return withoutPassword(before.startsWith("-") && !before.includes("=") ? before : "", arg);
  });
}
