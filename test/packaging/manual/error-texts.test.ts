// Keeps the pages of errors complete: they must have every error text of our own that a client can see,
// except those of unlisted-errors.ts.
// scripts/check-docs.mjs checks the other direction, that the texts in their tables still exist.

import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { errorTexts } from "./error-texts.js";
import { PROTOCOL_VIOLATIONS, SELF_EXPLANATORY } from "./unlisted-errors.js";

const ROOT = resolve(import.meta.dirname, "../../..");
/** The modules that take part in serving a client. */
const MODULES = "auth cluster embed fairness lease mvcc observability proto proxy replica rpc server state";

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");

const PAGES = read("docs/troubleshooting.md") + read("docs/errors.md") + read("docs/earlier-releases.md");

const SPANS = [...PAGES.matchAll(/(?<!`)`([^`\n]*\w[^`\n]*)`/g)].map(([, span]) => span);

const UNLISTED = [...SELF_EXPLANATORY, ...PROTOCOL_VIOLATIONS];
const DOCUMENTED = [...SPANS, ...UNLISTED].map(patternOf);

/** A span must match a whole text. In it, "..." stands for any part. */
function patternOf(span: string): RegExp {
  const parts = span.split("...").map((part) => part.trim().replaceAll(/[^\w ]/g, "\\$&"));
  return new RegExp(`^${parts.join(".*")}$`);
}

function undocumented(texts: Iterable<string>): string[] {
  return [...texts].filter((text) => !DOCUMENTED.some((span) => span.test(text)));
}

test("the manual has every error text that a client can see, and each exemption is such a text", () => {
  const files = MODULES.split(" ")
    .flatMap((name) =>
      readdirSync(join(ROOT, "src", name), { recursive: true }).map((file) => `src/${name}/${file}`),
    )
    .filter((file) => file.endsWith(".ts") && !/\.test\.ts$|\/testing\/|\/testkit|\/gen\//.test(file));
  const texts = [...errorTexts(new Map(files.map((file) => [file, read(file)])))];
  expect(undocumented(texts)).toEqual([]);
  expect(UNLISTED.filter((span) => !texts.some((text) => patternOf(span).test(text)))).toEqual([]);
});

test.each([
  ["a row of the table of errors", 'export const ErrNew = row("New", Unknown, "a new text");'],
  ["a failed call", 'call.fail(code, "a new text");'],
  ["any function that takes a status", 'this.giveUp(StatusCode.Internal, "a new text");'],
  ["an HTTP error", 'sendText(response, 503, "a new text\\n");'],
  ["the body after an HTTP status", 'response.writeHead(400, headers).end("a new text");'],
  ["a raw HTTP response", 'const BUSY = "HTTP/1.1 503 Busy\\r\\n\\r\\n" + "a new text";'],
  ["a canceled watch", 'send({ canceled: true, cancelReason: "a new text" });'],
  ["a changed copy of an error", 'const error = { ...ErrNoLeader, message: "a new text" };'],
  ["a constant", 'const TEXT = "a new"; call.fail(code, TEXT + " text");'],
  ["a parameter", 'const reject = (why) => call.fail(code, "a new " + why); reject("text");'],
  ["a returned value", 'function why() { return isBad ? "a new text" : undefined; } call.fail(code, why());'],
  ["a promise", 'start().catch(() => "a new text").then((why) => call.fail(code, why));'],
])("an undocumented text is found in %s", (_, source) => {
  expect(undocumented(errorTexts(new Map([["new.ts", source]])))).toEqual(["a new text"]);
});

test("a documented text does not cover a longer one", () => {
  const source = 'call.fail(code, "etcdserver: no leader"); call.fail(code, "etcdserver: no leader today");';
  expect(undocumented(errorTexts(new Map([["new.ts", source]])))).toEqual(["etcdserver: no leader today"]);
});
