// Converts the pages of the manual that findings refer to into HTML, so that the web console can link to them
// without another origin, and on a machine without access to the internet.

import { readFileSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { Marked } from "marked";
import { gfmHeadingId } from "marked-gfm-heading-id";

/** @param code the page's script, which names the sections of the findings */
export function writeManual(root, directory, code) {
  const paths = new Set(code.match(/\b(?:docs|contrib)\/[\w/-]+\.md(?=[#"`'])/g));
  for (const path of paths) {
    const body = htmlOf(path, readFileSync(join(root, path), "utf8"), paths);
    const head = `<meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>${path}</title><link rel="icon" href="data:,"><link rel="stylesheet" href="console.css">`;
    const page = `<!doctype html>\n<html lang="en">${head}\n<main class="manual">${body}</main></html>\n`;
    writeFileSync(join(directory, nameOf(path)), page);
  }
}

/** A link to a file that the console does not have becomes its text, followed by the file's path. */
function htmlOf(path, markdown, paths) {
  function link({ href, tokens }) {
    if (/^(?:#|https?:)/.test(href)) return false;
    const target = posix.join(posix.dirname(path), href);
    const text = this.parser.parseInline(tokens);
    return paths.has(target.split("#")[0])
      ? `<a href="${nameOf(target)}">${text}</a>`
      : `${text} (${target})`;
  }
  return new Marked(gfmHeadingId(), { renderer: { link } }).parse(markdown);
}

function nameOf(path) {
  return path.replaceAll("/", "-").replace(".md", ".html");
}
