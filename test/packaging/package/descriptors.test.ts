// Compares the schemas that scripts/descriptors.mjs embeds in a bundle with those of the generated modules.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { type DescFile, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import { rolldown } from "rolldown";
import { expect, onTestFinished, test } from "vitest";

const PLUGIN = resolve(import.meta.dirname, "../../../scripts/descriptors.mjs");
const INPUT = resolve(import.meta.dirname, "../../../dist/proto/generated.js");

/**
 * Every schema in the namespaces of a module: the bytes of its file, and how its parts are named and
 * connected.
 */
async function schemasIn(path: string): Promise<unknown[]> {
  const namespaces: object[] = Object.values(await import(pathToFileURL(path).href));
  const files: DescFile[] = namespaces.flatMap(Object.values).filter((value) => value?.kind === "file");
  files.sort((a, b) => (a.name < b.name ? -1 : 1));
  return files.map((file) => ({
    bytes: Buffer.from(toBinary(FileDescriptorProtoSchema, file.proto)).toString("hex"),
    dependencies: file.dependencies.map(({ name }) => name),
    fields: file.messages.map(({ fields }) => fields.map(String)),
    methods: file.services.map(({ methods }) => methods.map(({ input, output }) => `${input} ${output}`)),
  }));
}

test("a bundle has the schemas of the generated modules", async () => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-descriptors-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { DESCRIPTORS } = await import(pathToFileURL(PLUGIN).href);
  const made = await rolldown({ input: INPUT, platform: "node", plugins: [DESCRIPTORS] });
  await made.write({ dir: folder, format: "esm", entryFileNames: "bundle.mjs" });
  await made.close();
  const bundled = await schemasIn(join(folder, "bundle.mjs"));
  expect(bundled.length).toBeGreaterThan(10);
  expect(bundled).toEqual(await schemasIn(INPUT));
});
