import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { afterEach, expect, test, vi } from "vitest";
import { utf8 } from "#base";

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

type Done = (error: unknown, written?: number) => void;

/** Replaces the streams by pipes that accept two bytes at a time, and loads the modules again. */
async function withPipes(isShared: boolean) {
  vi.resetModules();
  const modules = { ...(await import("./standard-output.js")), ...(await import("./logger.js")) };
  const pipes = { text: "", space: Number.POSITIVE_INFINITY, hungFd: 0 };
  const pipe = (ino: number) => ({ dev: 1, ino, isFile: () => false });
  vi.spyOn(fs, "fstatSync").mockImplementation(((fd: number) => pipe(isShared ? 1 : fd)) as never);
  vi.spyOn(fs, "statSync").mockImplementation((() => pipe(1)) as never);
  vi.spyOn(fs, "write").mockImplementation(((fd: number, bytes: Uint8Array, at: number, done: Done) => {
    if (fd === pipes.hungFd) return;
    if (pipes.space === 0) return done(Object.assign(new Error("full"), { code: "ENOSPC" }));
    const piece = bytes.subarray(at, at + Math.min(2, pipes.space));
    pipes.text += Buffer.from(piece).toString();
    pipes.space -= piece.length;
    setImmediate(done, null, piece.length);
  }) as never);
  syncBuiltinESMExports();
  return { pipes, ...modules };
}

test("lines stay whole if both streams lead to one pipe", async () => {
  const { pipes, writeToStream } = await withPipes(true);
  await Promise.all([writeToStream(1, utf8("audit\n")), writeToStream(2, utf8("ordinary\n"))]);
  expect(pipes.text).toBe("audit\nordinary\n");
});

test("a stalled stream does not delay the other one if they lead to different pipes", async () => {
  const { pipes, writeToStream } = await withPipes(false);
  pipes.hungFd = 2;
  void writeToStream(2, utf8("ordinary\n"));
  await writeToStream(1, utf8("audit\n"));
  expect(pipes.text).toBe("audit\n");
});

test("a log output whose path leads to the pipe of a stream takes turns with that stream", async () => {
  const { pipes, writeToStream, createLogger, ZapShapedLogger } = await withPipes(false);
  const logger = createLogger({ logLevel: "info", logFormat: "json", logOutputs: ["/dev/null"] });
  ZapShapedLogger.writeInBackground(logger);
  logger.info("ordinary");
  await writeToStream(1, utf8("a long audit line\n"));
  await writeToStream(1, utf8("last\n"));
  expect(pipes.text).toMatch(/^a long audit line\n\{.*"ordinary"\}\nlast\n$/);
});

test("a line that a failed write has cut short is ended before the next one", async () => {
  const { pipes, writeToStream } = await withPipes(false);
  pipes.space = 6;
  expect(await writeToStream(1, utf8("one\nsecond\n"))).toMatchObject({
    bytes: 4,
    error: { code: "ENOSPC" },
  });
  expect((await writeToStream(1, utf8("second\n"))).bytes).toBe(0);
  pipes.space = 100;
  expect(await writeToStream(1, utf8("second\n"))).toEqual({ bytes: 7 });
  expect(pipes.text).toBe("one\nse\nsecond\n");
});
