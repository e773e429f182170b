#!/usr/bin/env node
// Generates the API reference in docs/api from the type declarations in dist, with one page for each entry point
// of package.json. It fails, and leaves no pages, if a public export, member or option has no doc comment.
//
// usage: scripts/api-reference/main.mjs [DIRECTORY]     a built package; by default this one
//
// TypeDoc needs the compiler API of TypeScript 6, and the project is built with TypeScript 7. It therefore has its
// own package.json and lock file here, and is installed on first use, so that `npm ci` does not pay for it.

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { installTool } from "../install-tool.mjs";
import { undocumented } from "./undocumented.mjs";

const checkout = resolve(import.meta.dirname, "../..");
const tools = join(checkout, ".cache/typedoc");
const root = resolve(process.argv[2] ?? checkout);
const out = join(root, "docs/api");

/** Returns the declaration file of each entry point. */
function entryPoints() {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const files = Object.values(exports).flatMap((entry) => entry.import?.types ?? []);
  // TypeDoc describes a name on the first page that exports it, and etcd-ts re-exports all of etcd-ts/parts.
  const rank = (file) => (file.endsWith("/parts.d.ts") ? 0 : 1);
  return [...new Set(files)].sort((a, b) => rank(a) - rank(b)).map((file) => join(root, file));
}

/** Writes a compiler configuration with only these files and what they import, and returns its path. */
function writeTsconfig(files) {
  const compilerOptions = {
    module: "nodenext",
    lib: ["esnext"],
    strict: true,
    types: ["node"],
    typeRoots: [join(checkout, "node_modules/@types")],
  };
  const path = join(tools, "tsconfig.json");
  writeFileSync(path, JSON.stringify({ compilerOptions, files }));
  return path;
}

/**
 * The Markdown plugin omits the comments of options whose type is an intersection, such as
 * `{ keys?: boolean } & CallOptions`. This copies them into the comment of the parameter.
 */
function describeInlineOptions(project) {
  for (const parameter of project.getReflectionsByKind(typedoc.ReflectionKind.Parameter)) {
    if (parameter.type?.type !== "intersection") continue;
    for (const { name, comment } of parameter.type.types.flatMap(
      (type) => type.declaration?.children ?? [],
    )) {
      parameter.comment ??= new typedoc.Comment();
      parameter.comment.summary.push({ kind: "text", text: ` \`${name}\`: ` }, ...(comment?.summary ?? []));
    }
  }
}

installTool(import.meta.dirname, tools);
const pathOf = (name) => createRequire(join(tools, "package.json")).resolve(name);
const typedoc = await import(pathToFileURL(pathOf("typedoc")).href);
const files = entryPoints();
// TypeDoc reads package.json in the working directory, and takes backslashes in entry points for escapes.
process.chdir(root);
const application = await typedoc.Application.bootstrapWithPlugins(
  {
    plugin: [pathOf("typedoc-plugin-markdown")],
    entryPoints: files.map((file) => relative(root, file).replaceAll("\\", "/")),
    tsconfig: writeTsconfig(files),
    out,
    logLevel: "Warn",
    // The build has checked the types.
    skipErrorChecking: true,
    name: "API reference",
    readme: "none",
    excludeProtected: true,
    excludeExternals: true,
    // The pages must not depend on the checkout's path, commit or remotes.
    disableSources: true,
    disableGit: true,
    validation: { notExported: false },
    router: "module",
    flattenOutputFiles: true,
    hidePageHeader: true,
    // The anchors that TypeDoc links to are not always those that a viewer derives from the headings.
    useHTMLAnchors: true,
    useCodeBlocks: true,
    expandObjects: true,
    indexFormat: "table",
    parametersFormat: "table",
    enumMembersFormat: "table",
    typeDeclarationFormat: "table",
  },
  [new typedoc.TSConfigReader()],
);
rmSync(out, { recursive: true, force: true });
const project = await application.convert();
if (project === undefined) process.exit(1);
application.validate(project);
const missing = undocumented(project, typedoc.ReflectionKind);
for (const name of missing) console.error(`api-reference: ${name} has no doc comment`);
if (missing.length > 0 || application.logger.hasWarnings()) process.exit(1);
describeInlineOptions(project);
await application.generateOutputs(project);
if (application.logger.hasErrors()) process.exit(1);
