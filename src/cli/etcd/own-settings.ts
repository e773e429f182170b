// A setting that etcd lacks is never dropped, because it may be what protects the cluster, and no setup that works
// with etcd relies on its being ignored. It takes effect, or the member does not start. This file has the ways in
// which etcd's syntax would lose one. An empty value is rejected wherever it is parsed (`remedyIfEmpty`).

import { isDeepStrictEqual } from "node:util";
import { editDistance } from "#base";
import { ConfigError, type EtcdConfig } from "#embed";
import { type Environment, envName, type FlagValues } from "../flags/index.js";
import { PASSWORD_VARIABLE } from "./bitnami.js";
import { ETCD_FLAGS } from "./flags.js";

export const OWN_FLAGS = ETCD_FLAGS.filter(({ isOwn }) => isOwn);

/** Returns the variables that count beside a configuration file. */
export function ownVariables(env: Environment): Environment {
  return Object.fromEntries(
    OWN_FLAGS.map((flag) => envName("ETCD", flag)).flatMap((name) =>
      name in env ? [[name, env[name]]] : [],
    ),
  );
}

/**
 * Adds the settings that were given beside a configuration file to those of the file.
 * @throws ConfigError if the two differ
 */
export function addOwnSettings(inFile: FlagValues, beside: FlagValues, path: string): void {
  for (const flag of OWN_FLAGS.filter(({ name }) => beside.has(name))) {
    const { name } = flag;
    if (inFile.has(name) && !isDeepStrictEqual(inFile.value(name), beside.value(name)))
      throw new ConfigError(
        `${name} has one value in ${path}, and another in --${name} or ${envName("ETCD", flag)}. Remove one of them`,
      );
    inFile.set(name, beside.value(name));
  }
}

/** @throws ConfigError if a flag has taken the next one as its value, as in `--name $UNSET --backup-dir=DIR` */
export function rejectSwallowedFlags(given: FlagValues): void {
  for (const [name, values] of given.occurrences)
    for (const value of values) {
      const next = /^--?([^=]+)/.exec(String(value))?.[1];
      const isOwn = OWN_FLAGS.some((flag) => flag.name === name || flag.name === next);
      if (isOwn && given.flags.some((flag) => flag.name === next))
        throw new ConfigError(
          `--${name} has no value, so it would take the flag --${next} for one. Give it a value`,
        );
    }
}

/**
 * The settings without which data is exposed. Only these are also recognized by their beginning, because names that are close
 * to the others, such as ETCD_BACKUP_URI, may well belong to another program.
 */
const ROOT_PASSWORD = "auth-root-password-file";
const RECIPIENTS = ["backup-recipients-file", "backup-recipients"];
const TYPOS_MAX = 2;
/** A YAML alias can make a mapping contain itself. */
const NESTING_MAX = 4;

const lettersOf = (name: string): string => name.toLowerCase().replace(/[^a-z0-9]/g, "");
const unprefixed = (name: string): string => lettersOf(name).replace(/^(etcd)?(auth)?/, "");

/** Returns the closest of the settings with whose name `given` begins, apart from typos and the word "file". */
function meantBy(
  given: string,
  settings: readonly string[],
  spell: (name: string) => string,
): string | undefined {
  const letters = spell(given);
  const distance = (name: string): number => editDistance(letters, spell(name));
  const isBegun = (name: string): boolean => {
    const stem = spell(name).replace(/file$/, "");
    const beginnings = [...letters.slice(0, stem.length + TYPOS_MAX)].map((_, i) => letters.slice(0, i + 1));
    return beginnings.some((beginning) => editDistance(beginning, stem) <= TYPOS_MAX);
  };
  return settings.filter(isBegun).sort((a, b) => distance(a) - distance(b))[0];
}

/**
 * @param path an unknown key of the configuration file, which is at `place`, after the keys that it is nested in
 * @param inFile the settings that the file makes. A YAML anchor may repeat them under an unknown key.
 * @throws ConfigError if it, or a key below it, is another spelling of a setting that etcd lacks
 */
export function rejectMisspeltKey(
  path: readonly string[],
  value: unknown,
  place: string,
  inFile: FlagValues,
): void {
  for (const key of path.map((_, i) => path.slice(i).join(""))) {
    const meant =
      OWN_FLAGS.find(({ name }) => unprefixed(name) === unprefixed(key))?.name ??
      meantBy(key, [ROOT_PASSWORD, ...RECIPIENTS], unprefixed);
    if (meant !== undefined && (path.length === 1 || !inFile.has(meant)))
      throw new ConfigError(
        `${place}: ${path.join(".")} is not a setting: write ${meant}, without indentation, or remove it`,
      );
  }
  if (typeof value !== "object" || value === null || path.length === NESTING_MAX) return;
  for (const [key, inner] of Object.entries(value)) rejectMisspeltKey([...path, key], inner, place, inFile);
}

/** @throws ConfigError if the member would lack a protection that a misspelt variable asks for */
export function rejectMisspeltVariables(env: Environment, config: EtcdConfig): void {
  const hasBackups = config.backupDir !== "" || config.backupUrl !== "";
  const isPlain = hasBackups && config.backupRecipients.length === 0 && config.backupRecipientsFile === "";
  const lacking = [
    ...(config.authRootPasswordFile === "" ? [ROOT_PASSWORD] : []),
    ...(isPlain ? RECIPIENTS : []),
  ].map((name) => envName("ETCD", OWN_FLAGS.find((flag) => flag.name === name)!));
  const own = ownVariables(env);
  // Bitnami's variables stop only the creation of a cluster, because running ones have them.
  for (const given of Object.keys(env).filter((name) => !(name in own || PASSWORD_VARIABLE.test(name)))) {
    const meant = meantBy(given, lacking, lettersOf);
    if (meant !== undefined && !(meant in own))
      throw new ConfigError(`${given} is not a setting: write ${meant}, or unset it`);
  }
}
