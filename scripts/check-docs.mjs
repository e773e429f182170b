#!/usr/bin/env node
// Fails the build when the manual has gone stale in a way that a script can see: a relative link in a
// Markdown file or in an alert leads to no file or heading, a page names a test suite that does not exist, the
// index lacks a page, or a table of errors lists a text that the source does not contain.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { SUITES } from "./suites.mjs";

const root = resolve(dirname(fileURLToPath(import.meta.url)), "..");
const DIRECTORIES = ["docs", "src", "tools", "contrib", "examples"];
const INDEX = join("docs", "README.md");
const ALERTS = "contrib/prometheus/alerts.yml";
const ERROR_PAGES = ["docs/troubleshooting.md", "docs/errors.md"];

const read = (file) => readFileSync(join(root, file), "utf8");
const proseOf = (page) => read(page).replace(/^ *```[\s\S]*?^ *```/gm, "");
const captures = (text, pattern) => [...text.matchAll(pattern)].map(([, capture]) => capture);

/** Returns the anchors of a page: those that GitHub derives from its headings, and the explicit ones. */
function anchorsOf(page) {
  const prose = proseOf(page);
  const headings = captures(prose, /^#+ (.*)$/gm).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
  return [...headings, ...captures(prose, /<a id="([^"]+)">/g)];
}

/** Returns true if `link`, which is relative to `directory`, leads somewhere from the file `from`. */
function resolves(link, from, directory) {
  const [path, anchor] = link.split("#");
  const target = path === "" ? from : join(directory, path);
  if (!existsSync(join(root, target))) return false;
  return anchor === undefined || !target.endsWith(".md") || anchorsOf(target).includes(anchor);
}

function brokenLinks(from, links, directory = dirname(from)) {
  return links
    .filter((link) => !/^\w+:/.test(link) && !resolves(link, from, directory))
    .map((link) => `${from}: the link ${link} leads to no file or heading`);
}

/** Checks the first column of the tables of error texts. In those, "..." stands for a variable part. */
function unknownErrorTexts(sourceFiles) {
  const source = sourceFiles.map(read).join("\n");
  return ERROR_PAGES.flatMap((page) =>
    captures(read(page), /^\| (`[^|]*)\|/gm)
      .flatMap((cell) => captures(cell, /`([^`]+)`/g))
      .filter((text) => !text.split("...").every((part) => source.includes(part.trim())))
      .map((text) => `${page}: no file in src/ contains the error text "${text}"`),
  );
}

function missingInIndex(pages) {
  const listed = captures(read(INDEX), /\]\(([^)]+)\)/g).map((link) => join("docs", link));
  return pages
    .filter((page) => dirname(page) === "docs" && page !== INDEX && !listed.includes(page))
    .map((page) => `${INDEX}: the index lacks ${page}`);
}

function unknownSuites(file) {
  return captures(read(file), /npm run suite ([a-z][a-z\d-]*)/g)
    .filter((name) => !Object.hasOwn(SUITES, name))
    .map((name) => `${file}: scripts/suites.mjs has no suite ${name}`);
}

const files = [
  ...readdirSync(root),
  ...DIRECTORIES.flatMap((directory) =>
    readdirSync(join(root, directory), { recursive: true }).map((file) => join(directory, file)),
  ),
];
// TypeDoc checks the links of the API reference when it generates those pages.
const pages = files.filter((file) => file.endsWith(".md") && !file.startsWith(join("docs", "api/")));
const problems = [
  ...pages.flatMap((page) => brokenLinks(page, captures(proseOf(page), /\]\(([^)\s]+)\)/g))),
  ...pages.flatMap(unknownSuites),
  ...missingInIndex(pages),
  ...brokenLinks(ALERTS, captures(read(ALERTS), /\b(docs\/[\w/-]+\.md#[\w-]+)/g), "."),
  ...unknownErrorTexts(files.filter((file) => /^src\/.*(?<!\.test)\.ts$/.test(file))),
];

if (problems.length > 0) {
  console.error(problems.join("\n"));
  process.exit(1);
}
console.log(`check-docs: ${pages.length} pages in order`);
