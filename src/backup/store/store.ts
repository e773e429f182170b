// The interface to the place where backups are kept: a directory, an S3 bucket, or memory in tests. It offers
// what these have in common, which is whole files that are written once. Names are relative to the location,
// with "/" between their parts. As in S3, a subdirectory exists only as long as it contains a file.

/** A stream of bytes. Its producer may reuse a chunk's memory as soon as the next chunk is requested. */
export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface StoreEntry {
  /** Relative to the location, not to the listed directory, and without a trailing "/". */
  readonly name: string;
  /** 0 for a directory. */
  readonly bytes: number;
  readonly isDirectory: boolean;
}

/**
 * Every method rejects if the destination stops responding. A write or a deletion that was rejected for that
 * reason may still take effect later.
 */
export interface BackupStore {
  /** The directory, or s3://BUCKET/PREFIX. */
  readonly location: string;
  /**
   * Lists one level, sorted by name. A missing subdirectory is empty, but a missing location is an error.
   * @param directory "" for the location itself
   * @param prefix restricts the result to the entries whose last part starts with it
   */
  list(directory: string, prefix?: string): Promise<StoreEntry[]>;
  /**
   * Creates or replaces a file, atomically and durably. It creates subdirectories, but never the location.
   * @returns the size of the file
   */
  write(name: string, content: Chunks): Promise<number>;
  /**
   * Streams a file. The chunks belong to the caller. Errors name the file, and have the `code` ENOENT if it
   * does not exist.
   */
  read(name: string): AsyncIterable<Uint8Array>;
  /** Deletes a file. A missing file is not an error. */
  delete(name: string): Promise<void>;
  /** Returns the path of a file if it can be opened directly, and undefined otherwise. */
  localPath(name: string): string | undefined;
  /** Rejects the calls in flight and all later ones, so that the destination cannot delay a shutdown. */
  close(): void;
}

/** A file that is missing or corrupt, or that cannot be decrypted. */
export class BackupFileError extends Error {
  override readonly name = "BackupFileError";

  /**
   * @param file the path or URL
   * @param code ENOENT if the file does not exist
   */
  constructor(
    readonly file: string,
    reason: string,
    cause?: unknown,
    readonly code?: string,
  ) {
    super(`cannot read ${file}: ${reason}`, cause === undefined ? undefined : { cause });
  }
}

/** Returns the path or URL of a file, for messages. */
export function fileIn({ location }: Pick<BackupStore, "location">, name: string): string {
  return `${location.replace(/\/+$/, "")}/${name}`;
}

/** Returns "" for the location itself, and otherwise the directory with one trailing "/". */
export function directoryPrefix(directory: string): string {
  return directory === "" ? "" : `${directory.replace(/\/+$/, "")}/`;
}

export function byName(a: StoreEntry, b: StoreEntry): number {
  return a.name < b.name ? -1 : Number(a.name > b.name);
}
