// Tests downloads over connections that break, end early or fall silent, at seeded positions.

import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { type Random, SeededRandom } from "#base";
import { ManualClock, seeds, turns } from "#testing";
import { BucketStore } from "./bucket-store.js";
import { Deadlines, SILENCE_MS } from "./deadlines.js";
import type { S3Fields } from "./s3-client.js";
import { download as downloadWith } from "./s3-download.js";
import { FakeBucket, httpError } from "./testkit.js";

function randomBytes(random: Random, length: number): Buffer {
  return Buffer.from(Array.from({ length }, () => random.below(256)));
}

/** Downloads the object "file", and advances the clock whenever the download waits. */
async function download(bucket: FakeBucket): Promise<Buffer | string> {
  const clock = new ManualClock();
  let result: Buffer | string | undefined;
  void buffer(new BucketStore("s3://bucket", clock, bucket.library).read("file"))
    .catch((error: Error) => error.message)
    .then((found) => {
      result = found;
    });
  for (await turns(2); result === undefined; await turns(2)) clock.advance(SILENCE_MS);
  return result;
}

/** Returns a body that delivers `bytes`, and then ends in the given way. */
function cut(bytes: Buffer, end: "reset" | "early end" | "silence"): Readable {
  const chunks = [bytes.subarray(0, bytes.length >> 1), bytes.subarray(bytes.length >> 1)];
  return new Readable({
    objectMode: true,
    highWaterMark: 0,
    read(): void {
      if (chunks.length > 0) this.push(chunks.shift());
      else if (end === "reset") this.destroy(new Error("socket hang up"));
      else if (end === "early end") this.push(null);
    },
  });
}

/** Makes the next `faults` requests fail or deliver only a part, and calls `onFault` at each. */
function injectFaults(bucket: FakeBucket, random: Random, faults: number, onFault = (): void => {}): void {
  let requests = 0;
  bucket.deliver = (bytes) => {
    if (++requests > faults) return Readable.from([bytes]);
    onFault();
    if (requests > 1 && random.below(4) === 0) throw httpError(503, "Slow Down");
    const end = (["reset", "early end", "silence"] as const)[random.below(3)];
    return cut(bytes.subarray(0, random.below(bytes.length)), end);
  };
}

test("an interrupted download yields the exact object, with or without range requests", async () => {
  for (const seed of seeds(1, 60)) {
    const [random, bucket] = [new SeededRandom(seed), new FakeBucket()];
    const object = randomBytes(random, 1 + random.below(500));
    bucket.objects.set("file", object);
    bucket.hasRanges = random.below(3) > 0;
    injectFaults(bucket, random, 1 + random.below(8));
    expect(await download(bucket), `seed ${seed}`).toEqual(object);
  }
});

test("two versions of an object are never spliced, even if the server ignores If-Match", async () => {
  for (const seed of seeds(1, 30)) {
    const [random, bucket] = [new SeededRandom(seed), new FakeBucket()];
    const replace = (): void => void bucket.objects.set("file", randomBytes(random, 100));
    replace();
    bucket.hasRanges = random.below(2) === 0;
    bucket.hasConditions = random.below(2) === 0;
    injectFaults(bucket, random, 1, replace);
    expect(await download(bucket), `seed ${seed}`).toMatch(
      /^cannot read s3:\/\/bucket\/file: it was replaced/,
    );
  }
});

test("a download continues as long as it makes progress, without fetching a byte twice", async () => {
  const bucket = new FakeBucket();
  const object = randomBytes(new SeededRandom(1), 100);
  bucket.objects.set("file", object);
  let requests = 0;
  bucket.deliver = (bytes) => {
    requests++;
    return cut(bytes.subarray(0, 4), "early end");
  };
  expect([await download(bucket), requests]).toEqual([object, 25]);
});

test.each([
  [503, 9, "the download failed after 10 bytes: no"],
  [403, 2, "no"],
  [408, 9, "the download failed after 10 bytes: no"],
  [429, 9, "the download failed after 10 bytes: no"],
])("a download whose continuations get status %d ends after %d requests", async (status, count, reason) => {
  const bucket = new FakeBucket();
  bucket.objects.set("file", Buffer.alloc(100));
  let requests = 0;
  bucket.deliver = (bytes) => {
    if (++requests > 1) throw httpError(status, "no");
    return cut(bytes.subarray(0, 10), "early end");
  };
  expect([await download(bucket), requests]).toEqual([`cannot read s3://bucket/file: ${reason}`, count]);
});

test("a denied download names the permission and how to use another key", async () => {
  const bucket = new FakeBucket();
  bucket.objects.set("file", Buffer.alloc(1));
  bucket.deliver = () => {
    throw Object.assign(httpError(403, "Access Denied."), { name: "AccessDenied" });
  };
  expect(await download(bucket)).toMatch(/file: Access Denied\. Reading .*s3:GetObject.*AWS_ACCESS_KEY_ID/);
});

/** Downloads from a server that gives these responses in turn. Returns the chunks, and an error's message. */
async function outcomeOf(...responses: (S3Fields | Error)[]): Promise<string[]> {
  const get = async (): Promise<S3Fields> => {
    const response = responses.shift() ?? httpError(404, "one request too many");
    if (response instanceof Error) throw response;
    return response;
  };
  const outcome: string[] = [];
  try {
    for await (const chunk of downloadWith(get, new Deadlines("s3://bucket", new ManualClock())))
      outcome.push(String(chunk));
  } catch (error) {
    outcome.push((error as Error).message);
  }
  return outcome;
}

/** Returns a response for the object "abcdef", whose body has these chunks and then ends or fails. */
function responseOf(chunks: (string | Error)[], fields: S3Fields = {}): S3Fields {
  const body = function* (): Generator<Buffer> {
    for (const chunk of chunks) {
      if (chunk instanceof Error) throw chunk;
      yield Buffer.from(chunk);
    }
  };
  return { ETag: "tag", ContentLength: 6, Body: Readable.from(body(), { highWaterMark: 0 }), ...fields };
}

const REPLACED = "it was replaced while it was being downloaded; run the command again";

test.each<[string, (string | Error)[], S3Fields, string[]]>([
  ["without a size is complete at its end", ["abc"], { ContentLength: undefined }, ["abc"]],
  ["that breaks after its last byte is complete", ["abcdef", new Error("reset")], {}, ["abcdef"]],
  [
    "without a size is not resumed",
    ["abc", new Error("reset")],
    { ContentLength: undefined },
    ["abc", "the download failed after 3 bytes: reset"],
  ],
  [
    "without an ETag is not resumed",
    ["abc"],
    { ETag: undefined },
    ["abc", "the download failed after 3 bytes: the response is incomplete"],
  ],
])("a download %s", async (_, chunks, fields, expected) => {
  expect(await outcomeOf(responseOf(chunks, fields))).toEqual(expected);
});

test.each<[string, () => S3Fields | Error, string[]]>([
  ["repeats the start yields only the rest", () => responseOf(["a", "b", "c", "de", "f"]), ["de", "f"]],
  ["has another size fails", () => responseOf(["def"], { ContentRange: "bytes 3-6/7" }), [REPLACED]],
  ["is beyond the object's end fails", () => httpError(416, "no"), [REPLACED]],
  ["is a bad request fails at once", () => httpError(400, "no"), ["no"]],
  [
    "skips bytes fails",
    () => responseOf(["ef"], { ContentRange: "bytes 4-5/6" }),
    ["the S3 server responded with a range that was not requested"],
  ],
])("a continuation that %s", async (_, continuation, expected) => {
  expect(await outcomeOf(responseOf(["abc"]), continuation())).toEqual(["abc", ...expected]);
});

test.each([new Error("reset"), httpError(307, "redirect"), httpError(500, "internal error")])(
  "continuations that fail with %s are retried with growing backoffs",
  async (cause) => {
    const clock = new ManualClock();
    const [startMs, times] = [clock.now(), [] as number[]];
    const get = async (): Promise<S3Fields> => {
      if (times.push(clock.now() - startMs) > 1) throw cause;
      return responseOf(["abc"]);
    };
    const failure = buffer(downloadWith(get, new Deadlines("s3://bucket", clock))).catch((error) => error);
    for (await turns(1); clock.pending > 0; await turns(1)) clock.advance(500);
    expect(times).toEqual([0, 0, 500, 1500, 3500, 7500, 15_500, 30_500, 60_500]);
    expect((await failure).cause).toBe(cause);
  },
);

test("a reader that stops early releases the connection", async () => {
  const response = responseOf(["abc", "def"]);
  const chunks = downloadWith(async () => response, new Deadlines("s3://bucket", new ManualClock()));
  await chunks.next();
  await chunks.return();
  expect(response.Body).toHaveProperty("destroyed", true);
});
