// Makes the shell scripts below src/ importable: `import TEXT from "./NAME.sh.js"` gives the text of NAME.sh.
// The build writes these modules into dist, from where the bundles take them like any other, and vitest gets them
// from a plugin. A script travels to other machines alone, so a line `. ./OTHER.sh` is replaced by that file.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

/** Returns the paths of all scripts below a directory, relative to it. */
export function shellScriptsIn(directory) {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".sh"));
}

/** Returns the text of a script, with the files that it sources by a relative path. */
export function shellText(path) {
  return readFileSync(path, "utf8").replace(/^\. (\.\.?\/\S+\.sh)\n/gm, (_, other) =>
    shellText(resolve(dirname(path), other)),
  );
}

const moduleOf = (path) => `export default ${JSON.stringify(shellText(path))};\n`;

export function writeShellModules(src, dist) {
  for (const name of shellScriptsIn(src)) {
    mkdirSync(dirname(join(dist, name)), { recursive: true });
    writeFileSync(join(dist, `${name}.js`), moduleOf(join(src, name)));
  }
}

export const SHELL_SCRIPTS = {
  name: "shell-scripts",
  enforce: "pre",
  // Vitest's module cache finds a module again only if its ID is a real file.
  resolveId: (id, importer) =>
    /^\..*\.sh\.js$/.test(id) ? resolve(dirname(importer), id.slice(0, -".js".length)) : undefined,
  load: (id) => (id.endsWith(".sh") ? moduleOf(id) : undefined),
  // The cache would miss a change of a sourced file.
  configureVitest: (vitest) =>
    vitest.defineCacheKeyGenerator(({ id }) => (id.endsWith(".sh") ? false : undefined)),
};
