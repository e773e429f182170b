// Writes the modules and the type declarations of some of the package's entry points, for library.mjs and for
// the package with only the client (release/client-package.mjs).

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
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
    // Otherwise the client would load the modules of Node that only the server uses.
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
