// Reads from the setup directory what the cluster is to be, and keeps the directory's two records: the history of its
// revisions, and the change of machines that is not complete yet.

import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import {
  CA_FILES,
  type Earlier,
  type Files,
  type Revision,
  SETTINGS_FILE,
  type Wanted,
  withRevision,
} from "#apply";
import { badArgs, ExitCode, ExitError, splitAddresses } from "#base";
import { writeFiles } from "#ca";
import type { TlsOptions } from "#client";
import { environmentFile } from "../../etcdctl/takeover/unit-syntax.js";
import { earlierOf, placesIn, UNFINISHED } from "../setup/earlier.js";
import { certificateFiles, installScript } from "../setup/install-script.js";
import { isOwnFile, readOwnFiles, systemdText } from "../setup/own-files.js";

const HISTORY = "admin/history";
const HISTORY_HEADER =
  "# The revisions of this directory, by which etcdutl apply recognizes an outdated copy.\n";

export class Description {
  /** In the order of the list of members. */
  readonly wanted: readonly Wanted[];
  readonly history: readonly Revision[];
  private readonly record: string | undefined;
  private readonly settings: ReadonlyMap<string, string>;

  /** @param earlierHistory replaces the saved one */
  constructor(
    private readonly root: string,
    earlierHistory?: readonly Revision[],
  ) {
    const names = existsSync(root)
      ? readdirSync(root).filter((name) => this.has(`${name}/${SETTINGS_FILE}`))
      : [];
    this.settings = new Map(
      names.sort().map((name) => [name, systemdText(this.read(`${name}/${SETTINGS_FILE}`))]),
    );
    this.record = this.has(UNFINISHED) ? new TextDecoder().decode(this.read(UNFINISHED)) : undefined;
    const wanted = placesIn(this.settings).map((place) => {
      const text = this.settings.get(place.name) ?? "";
      const files = this.filesOf(place.name).set(SETTINGS_FILE, Buffer.from(text).toString("latin1"));
      return { ...place, files, variables: environmentFile(text) };
    });
    const listed = wanted.filter(({ isStandby }) => !isStandby).flatMap(listedIn);
    const rank = ({ name }: Wanted): number => (listed.includes(name) ? listed.indexOf(name) : listed.length);
    this.wanted = wanted.sort((a, b) => rank(a) - rank(b));
    const lines = this.has(HISTORY)
      ? [
          ...this.read(HISTORY)
            .toString()
            .matchAll(/^(\w+) (\w+)\s*$/gm),
        ]
      : [];
    const known = earlierHistory ?? lines.map(([, id, content]) => ({ id, content }));
    this.history = wanted.length === 0 ? known : withRevision(known, wanted);
  }

  /** @throws ExitError if the directory is incomplete, as when `etcdutl setup` has not run since an edit */
  earlier(): Earlier {
    if (this.wanted.length === 0)
      throw badArgs(
        `${this.root} has no member's settings. Run "etcdutl setup" first, or name its directory with --dir`,
      );
    for (const name of new Set([...this.settings.keys(), ...this.wanted.flatMap(listedIn)])) {
      const member = this.wanted.find((one) => one.name === name);
      const missing = member && certificateFiles(name).find((file) => !member.files.has(file));
      if (member === undefined || missing !== undefined)
        throw failure(
          `${join(this.root, name, missing ?? SETTINGS_FILE)} is missing or incomplete. Run "etcdutl setup" first`,
        );
      if (!member.files.get("install.sh")?.includes("--check"))
        throw failure(
          `${join(this.root, name, "install.sh")} is an edited script of 0.8.0. Delete it, and run "etcdutl setup"`,
        );
    }
    return this.record === undefined
      ? { applied: this.wanted, begun: [] }
      : earlierOf(this.settings, this.record);
  }

  /** @throws ExitError if "admin" has a newer version of a file that `etcdutl setup` copies to this member */
  requireDistributed({ name, files }: Wanted): void {
    const certificates = [...CA_FILES, `${name}.pem`].filter((file) => this.has(`admin/${file}`));
    const sources = readOwnFiles(join(this.root, "admin"));
    for (const file of certificates) sources.set(file, this.read(`admin/${file}`));
    for (const [file, bytes] of sources) {
      const [source, copy] = [`admin/${file}`, `${name}/${file}`];
      const timeOf = (one: string): number => statSync(join(this.root, one)).mtimeMs;
      if (!files.has(file) || (bytes.toString("latin1") !== files.get(file) && timeOf(source) > timeOf(copy)))
        throw failure(
          `${source} is newer than ${copy}. Run etcdutl setup first. If you have edited ${copy}, update it yourself`,
        );
    }
  }

  get tls(): TlsOptions {
    return {
      ca: this.read("admin/ca.pem"),
      cert: this.read("admin/root.pem"),
      key: this.read("admin/root.key"),
    };
  }

  rootPassword(): string {
    const password = new TextDecoder().decode(this.read("admin/root-password")).trim();
    if (!/^[^\r\n]+$/.test(password))
      throw failure("admin/root-password must contain one line with the password");
    return password;
  }

  async saveHistory(): Promise<void> {
    const text = HISTORY_HEADER + this.history.map(({ id, content }) => `${id} ${content}\n`).join("");
    if (this.history.length === 0 || (this.has(HISTORY) && this.read(HISTORY).toString() === text)) return;
    await writeFiles([{ path: join(this.root, HISTORY), text, isSecret: true }]);
  }

  /** @throws ExitError if the directory has changed since it was read */
  complete(): void {
    const now = new Description(this.root);
    if (
      now.history.at(-1)?.content !== this.history.at(-1)?.content ||
      (now.record ?? this.record) !== this.record
    )
      throw failure("the directory has changed during this run. Run the command again");
    rmSync(join(this.root, UNFINISHED), { force: true });
  }

  /** Unless the operator has edited install.sh, the current one replaces it, because it may be of an earlier release. */
  private filesOf(name: string): Map<string, string> {
    // An editor's lock file is a link that leads nowhere.
    const isFile = (file: string): boolean =>
      statSync(join(this.root, name, file), { throwIfNoEntry: false })?.isFile() === true;
    const plain = readdirSync(join(this.root, name)).filter((file) => isFile(file) && !isOwnFile(file));
    const all = [
      ...plain.map((file) => [file, this.read(`${name}/${file}`)] as const),
      ...readOwnFiles(join(this.root, name)),
    ];
    const files = new Map(all.map(([file, bytes]) => [file, bytes.toString("latin1")]));
    return this.isEdited(name, files) ? files : files.set("install.sh", installScript(name));
  }

  private isEdited(name: string, files: Files): boolean {
    const script = files.get("install.sh");
    if (script === undefined) return false;
    const line = `${createHash("sha256").update(script, "latin1").digest("hex")}  ${name}/install.sh`;
    return !this.has("admin/setup.sha256") || !this.read("admin/setup.sha256").includes(line);
  }

  private has(file: string): boolean {
    return existsSync(join(this.root, file));
  }

  private read(file: string): Buffer {
    return readFileSync(join(this.root, file));
  }
}

function listedIn({ variables }: Wanted): string[] {
  return splitAddresses(variables["ETCD_INITIAL_CLUSTER"] ?? "").map((entry) => entry.split("=")[0]);
}

function failure(message: string): ExitError {
  return new ExitError(ExitCode.Error, message);
}
