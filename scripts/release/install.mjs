// Installs what a release contains besides our own package: its dependencies, the optional packages, which
// cannot be added to an executable later, and Node. The lock file in this directory pins every version, so
// that a later build of the same commit gets the same files.
//
// usage: node scripts/release/install.mjs      updates that lock file after a change of the dependencies

import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const LOCK = join(import.meta.dirname, "package-lock.json");
const QUIET = ["--ignore-scripts", "--no-audit", "--no-fund", "--loglevel", "error"];
const readJson = (path) => JSON.parse(readFileSync(path, "utf8"));
const ours = readJson(join(import.meta.dirname, "../../package.json"));

function npm(directory, ...args) {
  return execFileSync("npm", args, { cwd: directory, encoding: "utf8", maxBuffer: 2 ** 26 });
}

function writeManifest(directory) {
  const { name, version, license } = ours;
  const dependencies = { ...ours.dependencies, ...ours.peerDependencies };
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "package.json"), JSON.stringify({ name, version, license, dependencies }));
  copyFileSync(LOCK, join(directory, "package-lock.json"));
}

/** @param node the npm package with Node's binary for the system, at an exact version */
export function install(directory, system, node) {
  writeManifest(directory);
  const [os, cpu] = system.split("-");
  const options = ["--prefer-offline", ...QUIET, "--os", os, "--cpu", cpu];
  if (os === "linux") options.push("--libc", "glibc");
  // --force is needed because Node's package may be for a different system than this one.
  npm(directory, "install", "--force", "--save-exact", ...options, node);
  const [pinned, installed] = [LOCK, join(directory, "package-lock.json")].map(
    (path) => readJson(path).packages,
  );
  const unpinned = Object.keys(installed).filter(
    (path) =>
      !["", `node_modules/${node.split("@")[0]}`].includes(path) &&
      installed[path].version !== pinned[path]?.version,
  );
  if (unpinned.length > 0)
    throw new Error(`${LOCK} does not pin ${unpinned.join(", ")}. Run \`node scripts/release/install.mjs\`.`);
}

/**
 * Returns the software bill of materials of an installation, without npm's random ID and current time. It includes
 * the libraries that the build has bundled into the web console, of which npm knows nothing.
 */
export function sbomOf(directory, date) {
  const { serialNumber: _, ...sbom } = JSON.parse(npm(directory, "sbom", "--sbom-format", "cyclonedx"));
  sbom.metadata.timestamp = date.toISOString();
  const own = sbom.dependencies.find(({ ref }) => ref === sbom.metadata.component["bom-ref"]);
  for (const library of readJson(join(import.meta.dirname, "../../dist/console/libraries.json"))) {
    const component = componentOf(library);
    const ref = component["bom-ref"];
    if (!sbom.components.some((one) => one["bom-ref"] === ref)) sbom.components.push(component);
    if (!own.dependsOn.includes(ref)) own.dependsOn.push(ref);
  }
  return `${JSON.stringify(sbom, null, 2)}\n`;
}

function componentOf({ name, version, license }) {
  return {
    "bom-ref": `${name}@${version}`,
    type: "library",
    name,
    version,
    scope: "required",
    purl: `pkg:npm/${name.replace("@", "%40")}@${version}`,
    licenses: [{ expression: license }],
  };
}

if (process.argv[1] === import.meta.filename) {
  const directory = mkdtempSync(join(tmpdir(), "etcd-lock-"));
  try {
    writeManifest(directory);
    // The versions that the tests use come first. The optional packages keep theirs.
    const tested = readJson(join(import.meta.dirname, "../../package-lock.json"));
    const packages = { ...readJson(LOCK).packages, ...tested.packages };
    writeFileSync(join(directory, "package-lock.json"), JSON.stringify({ ...tested, packages }));
    npm(directory, "install", "--package-lock-only", "--omit-lockfile-registry-resolved", ...QUIET);
    copyFileSync(join(directory, "package-lock.json"), LOCK);
  } finally {
    rmSync(directory, { recursive: true });
  }
}
