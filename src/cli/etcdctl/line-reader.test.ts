import { expect, test } from "vitest";
import { rawBytes } from "#base";
import { LineReader } from "./line-reader.js";

/** The lines of an input that arrives in two pieces. */
async function linesOf(input: Buffer): Promise<string[]> {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    yield input.subarray(0, 1);
    yield input.subarray(1);
  }
  const reader = new LineReader(pieces());
  const lines: string[] = [];
  for (let line = await reader.line(); line !== undefined; line = await reader.line())
    lines.push(line.trim());
  return lines;
}

const TEXT = "put a Müller\n\nput b 1\n";
const LINES = ["put a Müller", "", "put b 1"];

test.each([
  ["UTF-8 with a mark", Buffer.from(`\ufeff${TEXT}`)],
  ["UTF-16", Buffer.from(`\ufeff${TEXT}`, "utf16le")],
  ["UTF-16, the other way round", Buffer.from(`\ufeff${TEXT}`, "utf16le").swap16()],
  ["CRLF line endings", Buffer.from(TEXT.replaceAll("\n", "\r\n"))],
  ["CR line endings", Buffer.from(TEXT.replaceAll("\n", "\r"))],
])("reads %s", async (_, input) => {
  expect(await linesOf(input)).toEqual(LINES);
});

test("keeps bytes that are not UTF-8", async () => {
  const [line] = await linesOf(Buffer.from("put a M\xfcller\n", "latin1"));
  expect(Buffer.from(rawBytes(line)).toString("latin1")).toBe("put a M\xfcller");
});

test("an empty first line is returned without waiting for more input", async () => {
  async function* input(): AsyncGenerator<Uint8Array> {
    yield Buffer.from("\n");
    await new Promise(() => {});
  }
  expect(await new LineReader(input()).line()).toBe("");
});

test("a large input is read quickly", async () => {
  const pieces = 8000;
  async function* input(): AsyncGenerator<Uint8Array> {
    for (let i = 0; i < pieces; i++) yield Buffer.alloc(16_384);
  }
  expect((await new LineReader(input()).rest()).length).toBe(pieces * 16_384);
});
