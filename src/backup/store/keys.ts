// Reads the keys of the age format (https://age-encryption.org/v1): recipients, which are the public keys
// that backups are encrypted to, and identities, which are the private keys that decrypt them. The keys are
// validated here rather than by the library, whose error messages quote them. No message of this file
// contains a key or a line of a key file, because that may be a private key in the wrong place.

import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { errorText, Secret, utf16Text } from "#base";
import { ConfigError, hasPrivateKey } from "#config";

/** The private keys that may decrypt a backup. */
export type Identities = readonly Secret[];

/** An X25519 key, or a hybrid post-quantum key. Both are in Bech32. */
const RECIPIENT = /^(?:age1[02-9ac-hj-np-z]{58}|age1pq1[02-9ac-hj-np-z]{1952})$/;
const IDENTITY = /^AGE-SECRET-KEY-(?:PQ-)?1[02-9AC-HJ-NP-Z]{58}$/;

const PRIVATE_AS_RECIPIENT =
  'a private key, which must not be on the members: give its public key, which "age-keygen -y FILE" prints';

/**
 * Returns the public keys of --backup-recipients and --backup-recipients-file.
 * @param file "" if there is none
 * @throws ConfigError if a key is invalid or private, or if the file is unreadable or has no key
 */
export function loadRecipients(keys: readonly string[], file: string): string[] {
  const recipients = keys.flatMap((key, i) => {
    const where = `entry ${i + 1} of --backup-recipients`;
    return recipientsIn(key, where, () => where);
  });
  if (file !== "") {
    const where = `--backup-recipients-file ${file}`;
    recipients.push(...recipientsIn(readRecipientsFile(file), where, (line) => `line ${line} of ${where}`));
  }
  return [...new Set(recipients)];
}

function readRecipientsFile(file: string): string {
  if (hasPrivateKey(file)) throw new ConfigError(`--backup-recipients-file is ${PRIVATE_AS_RECIPIENT}`);
  try {
    return textOf(readFileSync(file));
  } catch (error) {
    const hint = RECIPIENT.test(file) ? "; give a key itself to --backup-recipients" : "";
    throw new ConfigError(`cannot read --backup-recipients-file: ${errorText(error, file)}${hint}`);
  }
}

function recipientsIn(text: string, where: string, placeOf: (line: number) => string): string[] {
  if (hasPrivateKey(text)) throw new ConfigError(`${where} contains ${PRIVATE_AS_RECIPIENT}`);
  const words = wordsOf(text);
  // Without this check, an empty file would silently disable encryption.
  if (words.length === 0) throw new ConfigError(`${where} contains no public key (age1...)`);
  return words.map(({ word, line }) => {
    const key = word.toLowerCase();
    if (RECIPIENT.test(key) && hasValidChecksum(key)) return key;
    throw new ConfigError(`${placeOf(line)} ${recipientProblem(key)}`);
  });
}

function recipientProblem(key: string): string {
  if (key.startsWith("ssh-")) return 'is an SSH key, which is not supported: create a key with "age-keygen"';
  if (/^age1(?!pq1)[a-z]{2,20}1/.test(key) && key.length > 62)
    return 'is the key of an age plugin, which is not supported: create a key with "age-keygen"';
  if (key.startsWith("age1")) return "is a mistyped or incomplete public key: copy it again";
  return "is not an age public key, which starts with age1; a file of keys belongs in --backup-recipients-file";
}

/**
 * Reads identity files, as `age-keygen` writes them. Each may contain several keys.
 * @throws Error that names the file, if it is unreadable or has an invalid key or none
 */
export async function loadIdentities(paths: readonly string[]): Promise<Identities> {
  const identities: Secret[] = [];
  for (const path of paths) {
    if (hasPrivateKey(path))
      throw new Error(
        "--identity takes the path of a file that contains the private key, not the key itself",
      );
    const content = await readFile(path).catch((error: unknown) => {
      throw new Error(`cannot read the identity file: ${errorText(error, path)}`, { cause: error });
    });
    identities.push(...identitiesIn(textOf(content), `the identity file ${path}`));
  }
  return identities;
}

function identitiesIn(text: string, where: string): Secret[] {
  if (/^(?:age-encryption\.org\/|-----BEGIN AGE ENCRYPTED FILE)/.test(text))
    throw new Error(`${where} is itself encrypted: decrypt it first, as in --identity <(age -d FILE)`);
  // The public key is in the file too if the output of age-keygen was saved together with its stderr.
  const words = wordsOf(text).filter(({ word }) => !RECIPIENT.test(word));
  if (words.length === 0)
    throw new Error(`${where} contains no private key (AGE-SECRET-KEY-1...); a public key cannot decrypt`);
  return words.map(({ word, line }) => {
    const key = word.toUpperCase();
    if (IDENTITY.test(key) && hasValidChecksum(key.toLowerCase())) return new Secret(key);
    const problem = key.startsWith("AGE-SECRET-KEY-")
      ? "is a mistyped or incomplete private key"
      : "is not an age private key (AGE-SECRET-KEY-1...); SSH keys and plugins are not supported";
    throw new Error(`line ${line} of ${where} ${problem}`);
  });
}

/** Decodes UTF-16, as PowerShell writes it, or else UTF-8 with or without a BOM. */
function textOf(content: Uint8Array): string {
  return utf16Text(content) ?? new TextDecoder().decode(content);
}

/** Splits a key file into words, without comments, quotes, and the messages of age-keygen. */
function wordsOf(text: string): { word: string; line: number }[] {
  return text.split(/\r\n|\r|\n/).flatMap((content, i) =>
    content
      .replace(/#.*|^\s*Public key:|^age-keygen: warning:.*/gi, "")
      .split(/[\s,"']+/)
      .filter((word) => word !== "")
      .map((word) => ({ word, line: i + 1 })),
  );
}

const BECH32_ALPHABET = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
const BECH32_GENERATOR = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];

/** Verifies the checksum of a lowercase Bech32 string (BIP 173), which detects a mistyped key. */
function hasValidChecksum(key: string): boolean {
  const separator = key.lastIndexOf("1");
  const prefix = [...Buffer.from(key.slice(0, separator))];
  const data = [...key.slice(separator + 1)].map((letter) => BECH32_ALPHABET.indexOf(letter));
  let remainder = 1;
  for (const value of [...prefix.map((code) => code >> 5), 0, ...prefix.map((code) => code & 31), ...data]) {
    const overflow = remainder >> 25;
    remainder = ((remainder & 0x1ffffff) << 5) ^ value;
    for (const [bit, term] of BECH32_GENERATOR.entries()) if ((overflow >> bit) & 1) remainder ^= term;
  }
  return remainder === 1;
}
