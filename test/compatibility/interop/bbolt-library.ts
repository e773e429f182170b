// The Go program in bbolt/, which opens database files with etcd's own library.

import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";

/** What a file holds: `bucket NAME`, and behind it for each record its key and value in hex. */
export type Content = readonly string[];

export interface LibraryChange {
  readonly bucket: string;
  readonly key: Uint8Array;
  /** Absent: the key is deleted. */
  readonly value?: Uint8Array;
}

export class BboltLibrary {
  private readonly child: ChildProcessWithoutNullStreams;
  private readonly lines: AsyncIterator<string>;

  /** Builds the program into `folder` and starts it. */
  constructor(folder: string) {
    const program = join(folder, "bbolt");
    const cwd = join(import.meta.dirname, "bbolt");
    execFileSync("go", ["build", "-trimpath", "-buildvcs=false", "-o", program, "."], {
      cwd,
      stdio: "inherit",
    });
    this.child = spawn(program, [], { stdio: "pipe" });
    this.child.stderr.pipe(process.stderr);
    this.lines = createInterface(this.child.stdout)[Symbol.asyncIterator]();
  }

  /**
   * Makes the changes, if there are any, lets the library check the file, and reads everything. Throws what
   * the library finds wrong.
   */
  async visit(path: string, changes: readonly LibraryChange[] = []): Promise<Content> {
    this.child.stdin.write(`${[path, ...changes.map(textOf)].join(" ")}\n`);
    const content: string[] = [];
    for (;;) {
      const { value, done } = await this.lines.next();
      if (done === true || value === "end") return content;
      if (value.startsWith("error ")) throw new Error(value);
      content.push(value);
    }
  }

  close(): void {
    this.child.stdin.end();
  }
}

function textOf({ bucket, key, value }: LibraryChange): string {
  const name = `${bucket}/${hex(key)}`;
  return value === undefined ? name : `${name}=${hex(value)}`;
}

export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex");
}
