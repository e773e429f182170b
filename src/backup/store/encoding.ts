// How a member encodes the files that it writes to its backup location: compressed with gzip, encrypted with
// age, or both in that order. The suffix of a file's name tells readers which (decoding.ts). The formats are
// the standard ones, so `age -d` and `gunzip` recover the content.

import { ConfigError, type EtcdConfig } from "#config";
import { encrypt } from "./encrypt.js";
import { gzip } from "./gzip.js";
import { loadRecipients } from "./keys.js";
import type { Chunks } from "./store.js";

export interface Encoding {
  /** "", ".gz", ".age" or ".gz.age". */
  readonly suffix: string;
  /** Set if the settings neither have a key nor say `none`. */
  readonly isPlainByDefault?: boolean;
  encode(chunks: Chunks): AsyncIterable<Uint8Array>;
}

export const PLAIN: Encoding = {
  suffix: "",
  async *encode(chunks: Chunks): AsyncGenerator<Uint8Array, void> {
    yield* chunks;
  },
};

type EncodingSettings = Partial<
  Pick<EtcdConfig, "backupCompression" | "backupRecipients" | "backupRecipientsFile">
>;

/**
 * Returns the encoding that the settings select. It reads the file of recipients.
 * @throws ConfigError
 */
export function encodingOf(settings: EncodingSettings): Encoding {
  const { backupCompression = "none", backupRecipients = [], backupRecipientsFile = "" } = settings;
  const isCompressed = backupCompression === "gzip";
  if (!isCompressed && backupCompression !== "none")
    throw new ConfigError(
      `--backup-compression must be none or gzip, not ${JSON.stringify(backupCompression)}`,
    );
  const isDeclined = backupRecipients.join() === "none";
  const recipients = loadRecipients(isDeclined ? [] : backupRecipients, backupRecipientsFile);
  const isEncrypted = recipients.length > 0;
  return {
    suffix: (isCompressed ? ".gz" : "") + (isEncrypted ? ".age" : ""),
    isPlainByDefault: !isEncrypted && !isDeclined,
    encode(chunks: Chunks): AsyncIterable<Uint8Array> {
      const compressed = isCompressed ? gzip(chunks) : PLAIN.encode(chunks);
      return isEncrypted ? encrypt(compressed, recipients) : compressed;
    },
  };
}

/** Splits a file name into the name of its content and the suffix of its encoding, which may be "". */
export function splitEncoding(name: string): { plainName: string; suffix: string } {
  const plainName = name.replace(/(?:\.gz)?(?:\.age)?$/, "");
  return { plainName, suffix: name.slice(plainName.length) };
}
