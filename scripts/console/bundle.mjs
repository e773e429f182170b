// Builds the web console into dist/console. The first load is one script and one style sheet. The editor and the
// decoder for Kubernetes' objects are chunks that the page loads when a value needs them.

import { copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { rolldown } from "rolldown";
import { writeManual } from "./manual.mjs";

export async function bundleConsole(root) {
  const [from, to] = [join(root, "src/console"), join(root, "dist/console")];
  rmSync(to, { recursive: true, force: true });
  const made = await rolldown({ cwd: root, input: { console: join(from, "main.tsx") }, platform: "browser" });
  const names = { entryFileNames: "[name].js", chunkFileNames: "[name]-[hash].js" };
  const { output } = await made.write({ dir: to, format: "esm", minify: true, ...names });
  await made.close();
  copyFileSync(join(from, "index.html"), join(to, "index.html"));
  const styles = [join(root, "node_modules/uplot/dist/uPlot.min.css"), join(from, "console.css")];
  writeFileSync(join(to, "console.css"), styles.map((path) => readFileSync(path, "utf8")).join("\n"));
  const libraries = librariesOf(output.flatMap(({ moduleIds = [] }) => moduleIds));
  writeFileSync(join(to, "licenses.txt"), licensesOf(libraries));
  writeManual(root, to, output.find(({ isEntry }) => isEntry).code);
  for (const name of readdirSync(to))
    writeFileSync(join(to, `${name}.gz`), gzipSync(readFileSync(join(to, name)), { level: 9 }));
  // A release adds these to its software bill of materials.
  writeFileSync(join(to, "libraries.json"), JSON.stringify(libraries, ["name", "version", "license"]));
}

/** The packages that are part of the page, sorted by their names. */
function librariesOf(modules) {
  const directories = modules.flatMap(
    (path) => /^.*node_modules[/\\](?:@[^/\\]+[/\\])?[^/\\]+/.exec(path) ?? [],
  );
  const libraries = [...new Set(directories)].map((directory) => {
    const { name, version, license } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
    const file = readdirSync(directory).find((one) => /^licen[cs]e/i.test(one));
    const notice =
      file === undefined ? headerIn(modules, directory) : readFileSync(join(directory, file), "utf8");
    return { name, version, license, notice };
  });
  return libraries.sort((a, b) => (`${a.name} ${a.version}` < `${b.name} ${b.version}` ? -1 : 1));
}

/** Bundling removes the libraries' notices. */
function licensesOf(libraries) {
  const notices = libraries.map(
    ({ name, version, license, notice }) => `--- ${name} ${version} (${license}) ---\n\n${notice.trim()}\n`,
  );
  return `The web console of etcd-ts contains these libraries.\n\n${notices.join("\n")}`;
}

/** A package without a license file has its notices at the top of its source files. */
function headerIn(modules, directory) {
  const sources = modules
    .filter((path) => path.startsWith(directory))
    .map((path) => readFileSync(path, "utf8"));
  const headers = sources.flatMap((source) => /^\/\/ Copyright.*\n(?:\/\/.*\n)*/.exec(source) ?? []);
  if (headers.length === 0) throw new Error(`${directory} has no license notice to copy into the console`);
  return [...new Set(headers)]
    .sort()
    .join("\n")
    .replace(/^\/\/ ?/gm, "");
}
