// Compiles sample applications in a project that has the package installed, with a strict compiler that also
// checks the package's own declarations.

import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";

const root = resolve(import.meta.dirname, "../../..");

export class UserProject implements AsyncDisposable {
  private constructor(readonly folder: string) {}

  /**
   * @param sources text by name, such as `a.ts`, which becomes `a.js` in the folder @throws what the compiler
   *   says
   */
  static async compile(sources: ReadonlyMap<string, string>): Promise<UserProject> {
    const project = new UserProject(await mkdtemp(join(tmpdir(), "etcd-ts-user-")));
    const { folder } = project;
    await writeFile(join(folder, "package.json"), '{"type":"module"}');
    for (const [name, text] of sources) await writeFile(join(folder, name), text);
    const compilerOptions = {
      ...{ target: "es2022", lib: ["es2023"], module: "nodenext", types: ["node"], strict: true },
      ...{ exactOptionalPropertyTypes: true, noUncheckedIndexedAccess: true, skipLibCheck: false },
      typeRoots: [join(root, "node_modules/@types")],
    };
    const files = [...sources.keys()];
    await writeFile(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
    await mkdir(join(folder, "node_modules"));
    await symlink(root, join(folder, "node_modules/etcd-ts"));
    for (const library of ["@opentelemetry", "zod"])
      await symlink(join(root, "node_modules", library), join(folder, "node_modules", library));
    const tsc = join(root, "node_modules/typescript/bin/tsc");
    try {
      await promisify(execFile)(process.execPath, [tsc, "-p", folder]);
    } catch (error) {
      await project[Symbol.asyncDispose]();
      throw new Error((error as { stdout: string }).stdout);
    }
    return project;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }
}
