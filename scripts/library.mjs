#!/usr/bin/env node
// Builds the files that applications load, from the modules in dist.
//
// dist/esm has the entry points as ES modules. They are bundled, because Node spends far more time on finding
// and linking hundreds of small files than on running them. All entry points are bundled together, so they
// share their classes, and an application loads only the chunks that its entry point needs.
//
// dist/cjs is the same in CommonJS, with its types, for consumers that cannot `require` ES modules. Node can
// do that since 20.19 and 22.12, where the condition `module-sync` in package.json makes `require` and
// `import` load the same modules. That leaves jest, which has its own `require`, older releases of Node 22,
// and TypeScript with the module resolution `node16` or `node10`.

import { mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, isAbsolute, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { DESCRIPTORS } from "./descriptors.mjs";
import { ownUrl } from "./own-url.mjs";

const root = resolve(dirname(fileURLToPath(import.meta.url)), "..");
const dist = join(root, "dist");
const { exports, imports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const require = createRequire(import.meta.url);
/** The directory of the CommonJS files of protobuf's package. */
export const PROTOBUF = dirname(require.resolve("@bufbuild/protobuf"));

/** The package's entry points, such as "./client". */
const ENTRY_POINTS = Object.keys(exports).filter((name) => name.startsWith("./") && !name.endsWith(".json"));

/** The modules that stay files of their own, under the same path as in dist. */
const SEPARATE = [
  // It must run before @peculiar/x509 loads, and a chunk requires its packages before it runs its own code.
  "certificates/reflect-metadata",
  // It tells from the path of the file that runs whether an application has bundled it.
  "base/bundling",
];

/** Protobuf's package has over a hundred files, so it is bundled too. The other packages are the server's. */
const isExternal = (id) => !/^(?:[#.]|@bufbuild\/)/.test(id) && !isAbsolute(id);

const typesOf = (entryPoint) => join(root, exports[entryPoint].import.types);

/**
 * Bundles entry points into a directory.
 * @param {"esm" | "cjs"} format
 * @param {string[]} separate modules of dist that become files of their own
 */
export async function writeModules(entryPoints, format, directory, separate = []) {
  const input = [
    ...entryPoints.map((name) => [name.slice(2).replaceAll("/", "-"), typesOf(name).replace(/d\.ts$/, "js")]),
    ...separate.map((name) => [name, join(dist, `${name}.js`)]),
  ];
  const made = await rolldown({
    cwd: root,
    input: Object.fromEntries(input),
    platform: "node",
    // An application's bundler would take `new URL(path, import.meta.url)` for a file to copy.
    plugins: [ownUrl(directory, "String(import.meta.url)", /[/\\]base[/\\]bundling\.js$/), DESCRIPTORS],
    external: isExternal,
    treeshake: { moduleSideEffects: (id, external) => !(external && id.startsWith("node:")) && undefined },
  });
  await made.write({
    dir: directory,
    format,
    entryFileNames: "[name].js",
    chunkFileNames: "[name]-[hash].js",
    // The declarations have the doc comments.
    comments: { jsdoc: false },
  });
  await made.close();
  if (format === "cjs")
    writeFileSync(join(directory, "package.json"), `${JSON.stringify({ type: "commonjs" })}\n`);
}

/**
 * Copies the declarations that entry points need into a directory. `#module` imports become relative paths,
 * which every module resolution understands.
 * @param {boolean} withProtobuf also copies those of protobuf's package, so that it need not be installed
 */
export function copyTypes(entryPoints, directory, withProtobuf = false) {
  const targetOf = (specifier, from) => {
    if (specifier.startsWith("#")) return join(root, imports[specifier].default);
    if (/^\.\.?\//.test(specifier)) return resolve(dirname(from), specifier);
    return withProtobuf && specifier.startsWith("@bufbuild/") ? require.resolve(specifier) : undefined;
  };
  const copyOf = (path) =>
    path.startsWith(PROTOBUF)
      ? join(directory, "protobuf", relative(PROTOBUF, path))
      : join(directory, relative(dist, path));
  const waiting = new Set(entryPoints.map(typesOf));
  for (const path of waiting) {
    const imported = /(?<=\bfrom |\bimport ?\(?)(["'])([^"']*)\1/g;
    const text = readFileSync(path, "utf8").replace(imported, (whole, quote, specifier) => {
      const target = targetOf(specifier, path);
      if (target === undefined) return whole;
      waiting.add(target.replace(/\.js$/, ".d.ts"));
      const between = relative(dirname(copyOf(path)), copyOf(target)).replaceAll("\\", "/");
      return quote + (between.startsWith(".") ? between : `./${between}`) + quote;
    });
    mkdirSync(dirname(copyOf(path)), { recursive: true });
    writeFileSync(copyOf(path), text);
  }
}

if (realpathSync(process.argv[1] ?? ".") === fileURLToPath(import.meta.url)) {
  for (const format of ["esm", "cjs"]) {
    rmSync(join(dist, format), { recursive: true, force: true });
    await writeModules(ENTRY_POINTS, format, join(dist, format), SEPARATE);
  }
  copyTypes(ENTRY_POINTS, join(dist, "cjs/types"));
}
