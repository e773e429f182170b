// Reads the terminal sessions of docs/production.md, and compares their output with that of a run.

import { readFileSync } from "node:fs";

/** @type {(name: string) => string} */
const readPage = (name) => readFileSync(new URL(`../../../docs/${name}`, import.meta.url), "utf8");

/**
 * @typedef {{ machine: string, command: string, output: string }} Step
 * @typedef {{ title: string, destroyed: string[], steps: Step[] }} Section
 */

/** @returns {Section[]} the sections that have commands */
export function readSections() {
  const sections = readPage("production.md")
    .split(/^## /m)
    .map((text) => ({
      title: text.split("\n")[0],
      destroyed: /^Destroy [^.]*/m.exec(text)?.[0].match(/m\d/g) ?? [],
      steps: [...text.matchAll(/^```console\n(.*?)^```/gms)].flatMap(([, session]) => stepsOf(session)),
    }));
  return sections.filter(({ steps }) => steps.length > 0);
}

/** @type {(session: string) => Step[]} */
function stepsOf(session) {
  return session.split(/^(?=[\w,]+[#$] )/m).flatMap((text) => {
    const [, machines, command, output] = /^([\w,]+)[#$] ([^\n]*)\n(.*)/s.exec(text);
    return machines.split(",").map((machine) => ({ machine, command, output }));
  });
}

/**
 * Numbers, IDs and spacing may differ, and "..." on the page stands for any text.
 * @type {(actual: string, printed: string) => boolean}
 */
export function isAsPrinted(actual, printed) {
  /** @type {(text: string) => string} */
  const general = (text) => text.replace(/\b[a-f\d]{8,}\b|\d+([.,]\d+)*/g, "0").replace(/\s/g, "");
  const parts = printed.split("...").map((part) => general(part).replace(/\W/g, "\\$&"));
  return new RegExp(`^${parts.join(".*")}$`).test(general(actual));
}

/**
 * Returns the script that a page gives below a heading.
 * @type {(name: string, heading: string) => string}
 */
export function scriptBelow(name, heading) {
  const [, section] = readPage(name).split(`# ${heading}\n`);
  return /^```shell\n(.*?)^```/ms.exec(section)[1];
}

/**
 * Counts the commands by machine.
 * @type {(steps: readonly Step[]) => Record<string, number>}
 */
export function countCommands(steps) {
  const counts = {};
  for (const { machine } of steps) counts[machine] = (counts[machine] ?? 0) + 1;
  return counts;
}
