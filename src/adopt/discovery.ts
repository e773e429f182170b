// Finds out over ssh how a machine runs its etcd. It reads the running process, so it need not understand the unit.

import { hash } from "node:crypto";
import { posix } from "node:path";
import { differing } from "#apply";
import { serviceSettings, type Variables } from "#system";
import { type Started, startedBy, UNIT } from "#takeover";

/** The commands of adoption.sh, and `cat`. */
export type Query = (command: string, ...args: readonly string[]) => Promise<Buffer>;

/**
 * Returns the settings with which the program `etcd` would start, as variables.
 * @throws Error if it would reject them
 */
export type SettingsReader = (
  invocation: Pick<Started, "args" | "env">,
  read: (path: string) => Promise<Buffer>,
) => Promise<Variables>;

export interface Discovered {
  readonly unit: string;
  /** The path at which the unit starts etcd. */
  readonly program: string;
  /** Its effective settings, with absolute paths. */
  readonly variables: Variables;
  /** Of the files of its unit and settings, by their paths. */
  readonly checksums: Variables;
  /** The minor version of the Go etcd, or "" for etcd-ts. */
  readonly version: string;
  /** The numeric ID of its user. */
  readonly uid: string;
  /** The unit's lines that limit or prioritize the service, or give it directories. */
  readonly limits: readonly string[];
  /** The settings that an earlier adoption has found, or "". */
  readonly found: string;
  /** Reads a file as the service sees it. */
  read(path: string): Promise<Buffer>;
}

export const BY_HAND = 'See "Replacing the members" in migrating-from-etcd.md';
const LIMIT =
  /^(Limit\w+|Memory(Max|High|Limit)|CPU(Quota|Weight)|Nice|IOScheduling\w+|OOMScoreAdjust|(Logs|Runtime)Directory)$/;
const KEY_OPTION = /(?<=(?:^|,)(?:pub|priv)-key=)[^,]+/g;
/** The adoption restarts the member, which must then find its data and be reached as before. */
const FIXED = /^ETCD_(NAME|.*_DIR|.*_URLS)$/;

/** @throws Error with the cause and its remedy, if this etcd cannot be adopted */
export async function discover(query: Query, settingsOf: SettingsReader): Promise<Discovered> {
  const unit = serviceAmong(`${await query("list_members")}`);
  const description = `${await query("describe_member", unit)}`;
  const all = (word: string): string[] => valuesIn(description, word);
  const [[program], [uid]] = ["program", "uid"].map(all);
  const version = /\d+\.\d+/.exec(all("version")[0])?.[0] ?? "";
  if (!/^(3\.[4-7])?$/.test(version))
    throw new Error(`it runs etcd ${version}. See "Supported versions" in compatibility.md`);
  if (!/^\/\S+$/.test(program) || /^replaced$/m.test(description))
    throw new Error("its program has been replaced since it started. Restart that member first");
  const { env, running, coming, edited, isYamlEdited, files, read } = await readService(
    query,
    description,
    settingsOf,
  );
  // systemd gives this variable to every service.
  if (!("INVOCATION_ID" in env))
    throw new Error(`${unit} clears the environment of etcd, which would drop our settings. ${BY_HAND}`);
  if (isYamlEdited || differing(running, coming).some((one) => FIXED.test(one)))
    throw new Error(awaitsRestart(edited));

  const settings = [...new Map(all("unit").flatMap((path) => serviceSettings(`${files.get(path)}`)))];
  const lasting = [...files].filter(([path]) => !path.startsWith("/run/credentials/"));
  return {
    unit,
    program,
    variables: running,
    checksums: Object.fromEntries(lasting.map(([path, bytes]) => [path, hash("sha256", bytes)])),
    version,
    uid,
    limits: settings.filter(([name]) => LIMIT.test(name)).map((one) => one.join("=")),
    found: all("found").join("\n"),
    read,
  };
}

interface ServiceSettings extends Pick<Discovered, "read">, Pick<Started, "env"> {
  /** The settings of the process, with what its configuration file has now. */
  readonly running: Variables;
  /** Those of its next start. An edit is not seen if a script starts etcd. */
  readonly coming: Variables;
  /** The files of its unit and settings, by their paths. */
  readonly files: ReadonlyMap<string, Buffer>;
  /** The paths that are newer than the process. */
  readonly edited: readonly string[];
  readonly isYamlEdited: boolean;
}

/** @param description the output of `describe_service` */
export async function readService(
  query: Query,
  description: string,
  settingsOf: SettingsReader,
): Promise<ServiceSettings> {
  const all = (word: string): string[] => valuesIn(description, word);
  const [[pid], [name], [host], [directory], units] = ["pid", "name", "host", "directory", "unit"].map(all);
  const started = invocationOf(
    `${await query("cat", `/proc/${pid}/cmdline`)}`,
    `${await query("cat", `/proc/${pid}/environ`)}`,
  );
  const inService = (path: string): string => `/proc/${pid}/root${posix.resolve(directory, path)}`;
  const read = (path: string): Promise<Buffer> => query("cat", inService(path));
  const files = new Map<string, Buffer>();
  const edited: string[] = [];
  const noteEdit = async (path: string): Promise<void> => {
    if ((await query("is_newer_than_process", inService(path), pid)).length > 0) edited.push(path);
  };
  const record = async (path: string): Promise<Buffer> => {
    const bytes = await read(path);
    files.set(posix.resolve(directory, path), bytes);
    await noteEdit(path);
    return bytes;
  };
  const variables = await settingsOf(started, record);
  const isYamlEdited = edited.length > 0;
  for (const path of [...units, ...all("environment")]) await record(path);
  // Only its directory shows that a drop-in was deleted.
  for (const path of new Set(units.slice(1).map(posix.dirname))) await noteEdit(path);
  // systemd has resolved the wildcards of this list.
  const resolved = ["[Service]", "", ...all("environment")].join("\nEnvironmentFile=");
  const texts = [...units.map((path) => `${files.get(path)}`), resolved];
  // The process is the better witness, so the unit is interpreted only after an edit.
  const next = edited.length > 0 && startedBy(texts, host, (path) => files.get(path)?.toString(), name);
  const nextVariables =
    next && posix.basename(next.program) === "etcd" ? await settingsOf(next, read) : variables;
  const [running, coming] = [variables, nextVariables].map((one) => withAbsolutePaths(one, directory));
  return { env: started.env, running, coming, files, edited, isYamlEdited, read };
}

export function awaitsRestart(edited: readonly string[]): string {
  return `${edited.join(" and ")} changed after its etcd started. Restart that member first, after "systemctl daemon-reload"`;
}

/** Returns the rest of each line that begins with this word. */
export function valuesIn(description: string, word: string): string[] {
  return description
    .split("\n")
    .flatMap((line) => (line.startsWith(`${word} `) ? line.slice(word.length + 1) : []));
}

/** @param directory the member's working directory */
function withAbsolutePaths(variables: Variables, directory: string): Variables {
  const absolute = (path: string): string => posix.resolve(directory, path);
  return Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [
      name,
      /_(DIR|FILE)$/.test(name) ? absolute(value) : value.replace(KEY_OPTION, absolute),
    ]),
  );
}

/** Returns the unit of the machine's member. */
function serviceAmong(list: string): string {
  const running = list.match(/.+/g)?.map((line) => line.split(" ")) ?? [];
  const services = running.flatMap(([, unit]) => unit ?? []);
  if (services.length === 1) return services[0];
  if (services.includes(UNIT)) return UNIT;
  if (running.length === 0) throw new Error("no etcd runs there. Start it, or correct the command");
  throw new Error(
    services.length > 1
      ? `${services.join(" and ")} each run an etcd. Stop those of other clusters for now. Otherwise: ${BY_HAND}`
      : `its etcd runs in a container, or is not the main process of a systemd service. For a static pod, see kubernetes.md. Otherwise: ${BY_HAND}`,
  );
}

function invocationOf(cmdline: string, environ: string): Pick<Started, "args" | "env"> {
  const words = cmdline.replace(/\0+$/, "").split("\0");
  // A process that has changed its title has a single string.
  const [, ...args] = words.length === 1 ? words[0].trim().split(/\s+/) : words;
  return { args, env: Object.fromEntries(environ.split("\0").map((text) => text.split(/=(.*)/s, 2))) };
}
