// The type declarations of a built release without private members, which would make each class differ from
// that of any other release.
//
//   node declarations.ts FOLDER_OF_THE_BUILT_RELEASE released/RELEASE.tar.gz     (Node 22.18 or later)
//
// keeps those of a release: the folder `then`, and `check.ts`, which compiles if the ones in a folder `today`
// fit them.

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const ENTRIES = ["client/index", "embed/index", "raft/index", "proto/public", "compat/etcd3/index"];
/** The inside of servers and callers, and symbols, which are never the same. */
const INSIDE: readonly (readonly [RegExp, string])[] = [
  [/^( +(?:readonly|get) (?:member|balancer)(?:\(\))?: ).*;$/gm, "$1any;"],
  [/^ +#private;$/gm, ""],
  [/^ +isFor(?:Voters|Others)\(.*;$/gm, ""],
  [/^ +readonly \[RecoverableError\].*;$/gm, ""],
  // Recipes take less than a whole client, which is what programs give them.
  [/type \{ BaseClient \} from "(.*)base-client\.js"/g, 'type { Client as BaseClient } from "$1client.js"'],
  // As private ones, which have no parameters there.
  [/(protected constructor)\([^;]*\);/g, "$1();"],
];
/**
 * Left out: a symbol, options that hold whole clients, whose type grows, and a class that no program could
 * construct.
 */
const UNCHECKED = ["RecoverableError", "MirrorOptions", "compat/etcd3/index Election"];

/** Copies the declarations that the package's entries need from the folder `dist` to `to`. */
export function copyDeclarations(dist: string, to: string): void {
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
  for (const entry of ENTRIES) visit(join(dist, `${entry}.d.ts`));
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
  for (const [, from] of text.matchAll(/^export \* from ["']([^"']+)["']/gm))
    for (const [name, kind] of exportsOf(dist, targetOf(dist, file, from)!)) names.set(name, kind);
  return names;
}

/** Today's values must fit the old types, and the old options today's functions. */
async function checkOf(dist: string, entry: string): Promise<string> {
  const isChecked = (name: string): boolean =>
    !UNCHECKED.includes(name) && !UNCHECKED.includes(`${entry} ${name}`);
  const values = Object.keys(await import(pathToFileURL(join(dist, `${entry}.js`)).href)).filter(isChecked);
  const options = [...exportsOf(dist, join(dist, `${entry}.d.ts`))]
    .filter(([name, kind]) => /^(interface|type)/.test(kind) && /(Options|Config|Settings|Txn)$/.test(name))
    .filter(([name]) => isChecked(name))
    .map(([name, kind]) => name + (kind.endsWith("<") ? "<unknown>" : ""));
  const [now, then] = ["now", "then"].map((when) => `${when}_${entry.replace(/\W.*/, "")}`);
  return [
    `import type * as ${now} from "./today/${entry}.js";`,
    `import type * as ${then} from "./then/${entry}.js";`,
    ...values.map((name) => `check<typeof ${then}.${name}, typeof ${now}.${name}>();`),
    ...options.map((name) => `check<${now}.${name}, ${then}.${name}>();`),
  ].join("\n");
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [release, archive] = process.argv.slice(2);
  const dist = join(resolve(release), "dist");
  const folder = mkdtempSync(join(tmpdir(), "declarations-"));
  copyDeclarations(dist, join(folder, "then"));
  const parts = ["declare function check<Wanted, _Found extends Wanted>(): void;"];
  for (const entry of ENTRIES) parts.push(await checkOf(dist, entry));
  writeFileSync(join(folder, "check.ts"), parts.join("\n"));
  const constant = ["--owner=0", "--group=0", "--sort=name", "--mtime=@0"];
  execFileSync("tar", [...constant, "-czf", resolve(archive), "-C", folder, "."]);
  rmSync(folder, { recursive: true });
  // A released module may keep the process running.
  process.exit();
}
