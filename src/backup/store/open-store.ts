// Chooses the store for a location.

import type { Clock } from "#base";
import { BucketStore } from "./bucket-store.js";
import { DirectoryStore } from "./directory-store.js";
import type { BackupStore } from "./store.js";

/**
 * Opens a directory or s3://BUCKET/PREFIX, without accessing it yet. The caller must close the store.
 * @param clock measures the deadlines
 * @throws Error if an S3 URL is invalid, or if the SDK is not installed
 */
export function openStore(location: string, clock?: Clock): BackupStore {
  return location.startsWith("s3://")
    ? new BucketStore(location, clock)
    : new DirectoryStore(location, clock);
}
