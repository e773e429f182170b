// Downloads an S3 object, and resumes with a range request when the connection breaks or falls silent. Every
// continuation must have the ETag and the size of the first response, so that two versions of an object are
// never spliced, even by a server that ignores If-Match.

import type { Readable } from "node:stream";
import { errorText } from "#base";
import { type Deadlines, SILENCE_MS } from "./deadlines.js";
import type { S3Fields } from "./s3-client.js";
import { statusOf } from "./s3-failures.js";

/** The backoffs before consecutive attempts that receive nothing. After the last one, the download fails. */
const BACKOFFS_MS = [0, 500, 1000, 2000, 4000, 8000, 15_000, 30_000];

const PRECONDITION_FAILED = 412;
const RANGE_NOT_SATISFIABLE = 416;
const REPLACED = "it was replaced while it was being downloaded; run the command again";

/** An error that a retry would only repeat. */
class PermanentError extends Error {}

/** @param get sends GetObject with these additional fields */
export async function* download(
  get: (fields: S3Fields) => Promise<S3Fields>,
  deadlines: Deadlines,
): AsyncGenerator<Uint8Array, void> {
  // The SDK has already retried a first request that fails.
  const first = await get({});
  const { ETag, ContentLength: size } = first;
  let received = 0;
  for (let attempt = 0, failures = 0; ; attempt++) {
    try {
      const response = attempt === 0 ? first : await get({ Range: `bytes=${received}-`, IfMatch: ETag });
      for await (const chunk of bodyOf(response, first, received, deadlines)) {
        received += chunk.length;
        failures = 0;
        yield chunk;
      }
      if (typeof size !== "number" || received === size) return;
      throw new Error("the response is incomplete");
    } catch (error) {
      if (received === size) return;
      const status = statusOf(error);
      if (status === PRECONDITION_FAILED || status === RANGE_NOT_SATISFIABLE) throw new Error(REPLACED);
      if (error instanceof PermanentError || isRejection(status) || deadlines.isClosed) throw error;
      const canResume = typeof ETag === "string" && typeof size === "number";
      if (!canResume || failures === BACKOFFS_MS.length)
        throw new Error(`the download failed after ${received} bytes: ${errorText(error)}`, { cause: error });
      const backoffMs = BACKOFFS_MS[failures++];
      if (backoffMs > 0) await deadlines.sleep(backoffMs);
    }
  }
}

/** Whether the server has rejected the request itself. 408 and 429 ask for a retry. */
function isRejection(status: number | undefined): boolean {
  return status !== undefined && status >= 400 && status < 500 && status !== 408 && status !== 429;
}

/** Yields the bytes of the object from `offset` on. A server without range requests sends all of it again. */
async function* bodyOf(
  response: S3Fields,
  first: S3Fields,
  offset: number,
  deadlines: Deadlines,
): AsyncGenerator<Uint8Array, void> {
  const body = response["Body"] as Readable;
  try {
    const range = /^bytes (\d+)-\d+\/(\d+)$/.exec(String(response["ContentRange"]));
    const size = range === null ? response["ContentLength"] : Number(range[2]);
    if (response["ETag"] !== first["ETag"] || size !== first["ContentLength"])
      throw new PermanentError(REPLACED);
    let surplus = offset - Number(range?.[1] ?? 0);
    if (surplus < 0) throw new PermanentError("the S3 server responded with a range that was not requested");
    const chunks: AsyncIterator<Uint8Array> = body[Symbol.asyncIterator]();
    for (;;) {
      const { done, value } = await deadlines.within(SILENCE_MS, () => chunks.next());
      if (done === true) return;
      if (value.length > surplus) yield value.subarray(surplus);
      surplus = Math.max(0, surplus - value.length);
    }
  } finally {
    body.destroy();
  }
}
