// Reads the type declarations of a built package without private members, which would make each class differ
// from that of any other release.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

/** The inside of callers, and symbols, which are never the same. */
const INSIDE: readonly (readonly [RegExp, string])[] = [
  [/^( +(?:readonly|get) balancer(?:\(\))?: ).*;$/gm, "$1any;"],
  [/^ +#private;$/gm, ""],
  [/^ +readonly \[RecoverableError\].*;$/gm, ""],
  // Recipes take less than a whole client, which is what programs give them.
  [/type \{ BaseClient \} from "(.*)base-client\.js"/g, 'type { Client as BaseClient } from "$1client.js"'],
  // As private ones, which have no parameters there.
  [/(protected constructor)\([^;]*\);/g, "$1();"],
];

/** Returns the declaration file of each entry point, such as "./client", relative to `dist`. */
export function entryPointsOf(checkout: string): Map<string, string> {
  const manifest = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  const entries = Object.entries<{ import?: { types: string } }>(manifest.exports);
  return new Map(
    entries.flatMap(([name, { import: esm }]) =>
      esm && name !== "." ? [[name, relative("dist", esm.types)]] : [],
    ),
  );
}

/** Copies the declarations that the entry points of a built checkout need. */
export function copyDeclarations(checkout: string, to: string): void {
  const dist = join(checkout, "dist");
  const seen = new Set<string>();
  const visit = (file: string): void => {
    if (seen.has(file) || !existsSync(file)) return;
    seen.add(file);
    const text = publicPart(readFileSync(file, "utf8")).replace(
      /(from |import\()"([^"]+)"/g,
      (all, how, name) => {
        const target = targetOf(dist, file, name);
        if (target === undefined) return all;
        visit(target);
        return `${how}"./${relative(dirname(file), target).replace(/\.d\.ts$/, ".js")}"`;
      },
    );
    const copy = join(to, relative(dist, file));
    mkdirSync(dirname(copy), { recursive: true });
    writeFileSync(copy, text);
  };
  for (const file of entryPointsOf(checkout).values()) visit(join(dist, file));
}

function targetOf(dist: string, file: string, name: string): string | undefined {
  if (name.startsWith("#")) return join(dist, name.slice(1), "index.d.ts");
  return name.startsWith(".") ? join(dirname(file), `${name.replace(/\.js$/, "")}.d.ts`) : undefined;
}

function publicPart(text: string): string {
  let kept = withoutComments(text);
  // A member ends with the first line that is indented like its beginning and ends with a semicolon.
  kept = kept.replace(/^( +)(?:private|protected) (?!constructor)(?:.*;$|.*\n(?:\1 +.*\n)*\1\S.*;$)/gm, "");
  for (const [inside, instead] of INSIDE) kept = kept.replace(inside, instead);
  return kept.replace(/\n\s*\n+/g, "\n");
}

/** Removes block comments. Strings are skipped, because a help text may contain what opens a comment. */
function withoutComments(text: string): string {
  return text.replace(/("(?:[^"\\\n]|\\.)*")|\/\*[\s\S]*?\*\//g, "$1");
}

/** The names that a file of declarations exports, with what they are. */
export function exportsOf(dist: string, file: string): Map<string, string> {
  const text = withoutComments(readFileSync(file, "utf8"));
  const names = new Map<string, string>();
  for (const [, kind, name, generic] of text.matchAll(
    /^export (?:declare )?(?:abstract |const (?=enum))?(\w+) (\w+)(<)?/gm,
  ))
    names.set(name, kind + (generic ?? ""));
  for (const [, list, from] of text.matchAll(/^export (?:type )?\{([^}]*)\} from ["']([^"']+)["']/gm)) {
    const inner = exportsOf(dist, targetOf(dist, file, from)!);
    for (const [, name, as] of list.matchAll(/(\w+)(?: as (\w+))?(?=,|\s*$)/g))
      names.set(as ?? name, inner.get(name) ?? "");
  }
  for (const [, name] of text.matchAll(/^export \* as (\w+) from/gm)) names.set(name, "namespace");
  for (const [, from] of text.matchAll(/^export (?:type )?\* from ["']([^"']+)["']/gm))
    for (const [name, kind] of exportsOf(dist, targetOf(dist, file, from)!)) names.set(name, kind);
  return names;
}
