// Reads from the setup directory what the cluster is to be, and keeps the directory's two records: the history of its
// revisions, and the change of machines that is not complete yet.

import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import {
  CA_FILES,
  differences,
  type Earlier,
  type Files,
  formatHistory,
  type History,
  parseHistory,
  SETTINGS_FILE,
  type Wanted,
  withRevision,
} from "#apply";
import { badArgs, ExitCode, ExitError, splitAddresses } from "#base";
import { writeFiles } from "#ca";
import type { TlsOptions } from "#client";
import { environmentFile } from "../../systemd/syntax.js";
import { commandFor } from "../setup/apply-script.js";
import { earlierOf, placesIn, UNFINISHED, withoutBackups } from "../setup/earlier.js";
import { certificateFiles, installScript } from "../setup/install-script.js";
import { isOwnFile, readOwnFiles, systemdText } from "../setup/own-files.js";

const CHECKSUMS = "admin/setup.sha256";
const HISTORY = "admin/history";
const HISTORY_HEADER =
  "# The revisions of this directory, by which etcdutl apply recognizes an outdated copy.\n";

export class Description {
  /** In the order of the list of members. */
  readonly wanted: readonly Wanted[];
  readonly history: History;
  readonly setupCommand: string;
  private readonly record: string | undefined;
  private readonly settings: ReadonlyMap<string, string>;

  /** @param earlierHistory replaces the saved one */
  constructor(
    private readonly root: string,
    earlierHistory?: History,
  ) {
    this.setupCommand = commandFor("setup", root);
    const names = existsSync(root)
      ? readdirSync(root).filter((name) => this.has(`${name}/${SETTINGS_FILE}`))
      : [];
    this.settings = withoutBackups(
      new Map(names.sort().map((name) => [name, systemdText(this.read(`${name}/${SETTINGS_FILE}`))])),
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
    const known = earlierHistory ?? parseHistory(this.has(HISTORY) ? this.read(HISTORY).toString() : "");
    this.history = wanted.length === 0 ? known : withRevision(known, wanted);
  }

  /** @throws ExitError if the directory is incomplete, as when `etcdutl setup` has not run since an edit */
  earlier(): Earlier {
    if (this.wanted.length === 0)
      throw badArgs(
        `${this.root} has no member's settings. Run "${this.setupCommand}" first, or name its directory with --dir`,
      );
    for (const name of new Set([...this.settings.keys(), ...this.wanted.flatMap(listedIn)])) {
      const member = this.wanted.find((one) => one.name === name);
      const missing = member && certificateFiles(name).find((file) => !member.files.has(file));
      if (member === undefined || missing !== undefined)
        throw failure(
          `${join(this.root, name, missing ?? SETTINGS_FILE)} is missing or incomplete. Run "${this.setupCommand}" first`,
        );
      if (!member.files.get("install.sh")?.includes("--check"))
        throw failure(
          `${join(this.root, name, "install.sh")} is an edited script of 0.8.0. Delete it, and run "${this.setupCommand}"`,
        );
    }
    return this.record === undefined
      ? { applied: this.wanted, begun: [] }
      : earlierOf(this.settings, this.record);
  }

  /** @throws ExitError if a file that `etcdutl setup` copies from "admin" to this member has changed since */
  requireDistributed({ name, files }: Wanted): void {
    const certificates = [...CA_FILES, `${name}.pem`].filter((file) => this.has(`admin/${file}`));
    const sources = readOwnFiles(join(this.root, "admin"));
    for (const file of certificates) sources.set(file, this.read(`admin/${file}`));
    const remedy = `Run ${this.setupCommand} first`;
    for (const [file, bytes] of sources) {
      const text = bytes.toString("latin1");
      // A copy that differs from what setup has last seen in "admin" is the operator's edit.
      if (!files.has(file) || (text !== files.get(file) && !this.isRecorded(`${name}/${file}`, text)))
        throw failure(`admin/${file} is newer than ${name}/${file}. ${remedy}`);
    }
    for (const [file, text] of files)
      if (isOwnFile(file) && !sources.has(file) && this.isRecorded(`${name}/${file}`, text))
        throw failure(`admin/${file} has been deleted, but ${name} still has its copy. ${remedy}`);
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
    const text = HISTORY_HEADER + formatHistory(this.history);
    if (this.wanted.length === 0 || (this.has(HISTORY) && this.read(HISTORY).toString() === text)) return;
    await writeFiles([{ path: join(this.root, HISTORY), text, isSecret: true }]);
  }

  /** @throws ExitError if the directory has changed since it was read */
  complete(): void {
    const now = new Description(this.root);
    if (differences(now.history, this.history).length > 0 || (now.record ?? this.record) !== this.record)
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
    return script !== undefined && !this.isRecorded(`${name}/install.sh`, script);
  }

  /** Whether the last `etcdutl setup` has derived this text for a member's file. */
  private isRecorded(file: string, text: string): boolean {
    const line = `${createHash("sha256").update(text, "latin1").digest("hex")}  ${file}`;
    return this.has(CHECKSUMS) && this.read(CHECKSUMS).toString().split(/\r?\n/).includes(line);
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
