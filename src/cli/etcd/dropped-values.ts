// Finds the values that an operator has given to a member and that have no effect, and words the warnings. None of
// them is an error, because units and charts override a flag by repeating it, as etcd allows.

import { parseLimit, targetOf } from "#fairness";
import { type Environment, envName, type FlagValues } from "../flags/index.js";
import { ETCD_FLAGS } from "./flags.js";

/** The flags that etcd has are reported only if they are lists, which an operator may expect to add up. */
export function repetitionWarnings(given: FlagValues): string[] {
  const replaced = ETCD_FLAGS.filter(({ name }) => given.replaced.has(name));
  const warnings = replaced.flatMap(({ name, type, isOwn }) => {
    const fault = `--${name} is given more than once, and its earlier values are ignored`;
    if (type === "list") return `${fault}. To use all of them, give it once, with commas between the values`;
    return isOwn ? fault : [];
  });
  return given.joined.has("backup-recipients") ? [...warnings, JOINED_RECIPIENTS] : warnings;
}

/** The operator may have meant to replace a key that is retired or has leaked. */
const JOINED_RECIPIENTS =
  "--backup-recipients is given more than once, so the keys of all these flags can decrypt new backups. To replace the earlier keys, " +
  "remove them, or put --backup-recipients=none between them and the new keys. To keep all of them, give the flag once, with commas between the keys";

/** An empty value usually comes from a variable that is unset by mistake. It is no error, as templates pass it. */
export function emptyValueWarnings(given: FlagValues): string[] {
  return ETCD_FLAGS.filter(
    ({ name, isClearedByWord }) => isClearedByWord && given.has(name) && String(given.value(name)) === "",
  ).map(({ name }) => `--${name} is empty, so it has no effect. If that is intended, write --${name}=none`);
}

/** A configuration file overrules all flags and variables, as in etcd. Those that etcd lacks are reported. */
export function overruledByFile(given: FlagValues, env: Environment): string[] {
  return ETCD_FLAGS.filter(({ isOwn }) => isOwn).flatMap((flag) => {
    const variable = envName("ETCD", flag);
    if (!given.has(flag.name) && !env[variable]) return [];
    const source = given.has(flag.name) ? `--${flag.name}` : variable;
    return `${source} is ignored, because only the configuration file counts`;
  });
}

/**
 * The items of --client-limits that name the same client are combined, unless they set the same field.
 * @param items must be valid
 */
export function overriddenLimits(items: readonly string[]): string[] {
  const latest = new Map<string, number>();
  const messages = new Set<string>();
  for (const limit of items.map(parseLimit)) {
    const fields = { requests: limit.requestsPerSecond, bytes: limit.bytesPerSecond, ...limit.caps };
    for (const [field, value] of Object.entries(fields)) {
      if (value === 0) continue;
      const setting = `${field}= for ${targetOf(limit)}`;
      if ((latest.get(setting) ?? value) !== value)
        messages.add(`--client-limits gives ${setting} more than once, and only the last value counts`);
      latest.set(setting, value);
    }
  }
  return [...messages];
}
