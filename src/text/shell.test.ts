import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { rawBytes } from "#base";
import { have } from "../../test/support/needs.js";
import { shellWord } from "./shell.js";

const WORDS: readonly (readonly [word: string, quoted: string])[] = [
  ["m1=http://a:2380,m2=http://b:2380", "m1=http://a:2380,m2=http://b:2380"],
  ["", "''"],
  ["a b", "'a b'"],
  ["$(id)`id`", "'$(id)`id`'"],
  ["it's!", "'it'\\''s!'"],
  ["~", "'~'"],
  ["=ls", "'=ls'"],
  ["*", "'*'"],
  ["Müller", "'Müller'"],
  ["a\n", "$'a\\x0a'"],
  ["\\'!\x1b[2J", "$'\\x5c\\x27\\x21\\x1b[2J'"],
  ["ü\u202e", "$'\\xc3\\xbc\\xe2\\x80\\xae'"],
  ["\ufeffa", "$'\\xef\\xbb\\xbfa'"],
  ["\udcff", "$'\\xff'"],
];

test("a word is quoted only as far as needed, and invisible characters are escaped", () => {
  for (const [word, quoted] of WORDS) expect(shellWord(rawBytes(word))).toBe(quoted);
});

test.runIf(have("bash"))("bash reads each quoted word as the original bytes", () => {
  const words = WORDS.map(([word]) => rawBytes(word));
  const printed = execFileSync("bash", ["-c", `printf '%s|' ${words.map(shellWord).join(" ")}`]);
  expect(printed).toEqual(Buffer.concat(words.flatMap((word) => [word, Buffer.from("|")])));
});
