// Chooses the store for a location, and interprets the errors of either kind.

import { errorCode } from "#base";
import { BucketStore } from "./bucket-store.js";
import { TimeoutError } from "./deadlines.js";
import { DirectoryStore } from "./directory-store.js";
import { statusOf } from "./s3-failures.js";
import type { BackupStore } from "./store.js";

const NO_RESPONSE = ["ECONNRESET", "ECONNREFUSED", "EPIPE", "ETIMEDOUT", "EHOSTUNREACH", "EAI_AGAIN"];

/**
 * Opens a directory or s3://BUCKET/PREFIX, without accessing it yet. The caller must close the store.
 * @throws Error if an S3 URL is invalid, or if the SDK is not installed
 */
export function openStore(location: string): BackupStore {
  return location.startsWith("s3://") ? new BucketStore(location) : new DirectoryStore(location);
}

/** Opens a location for the duration of `use`. */
export async function withStore<T>(location: string, use: (store: BackupStore) => Promise<T>): Promise<T> {
  const store = openStore(location);
  return use(store).finally(() => store.close());
}

/** Whether an S3 server has not responded, is overloaded or has failed, so that a retry may succeed. */
export function isTransient(error: unknown): boolean {
  if (error instanceof TimeoutError || NO_RESPONSE.includes(errorCode(error) ?? "")) return true;
  return [429, 500, 502, 503, 504].includes(statusOf(error) ?? 0);
}

/** Whether a call to a store failed for lack of permission, so that a retry will fail too. */
export function isDenied(error: unknown): boolean {
  return statusOf(error) === 403 || ["EACCES", "EPERM"].includes(errorCode(error) ?? "");
}

/** Resolves to `fallback` if the call is denied. */
export function unlessDenied<T>(call: Promise<T>, fallback: T): Promise<T> {
  return call.catch((error: unknown) => (isDenied(error) ? fallback : Promise.reject(error)));
}
