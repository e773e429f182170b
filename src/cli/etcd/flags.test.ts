import { describe, expect, test } from "vitest";
import { withoutPasswords } from "#config";
import { defaultConfig } from "#embed";
import { envName, type FlagValue, formatValue } from "../flags/index.js";
import { parseArguments } from "./arguments.js";
import { fileKeyOf } from "./config-file.js";
import { applyFlag, type EtcdFlag } from "./flag-row.js";
import { ETCD_FLAGS } from "./flags.js";

/** Flags that etcd does not have. */
const OWN = [
  "client-limits",
  "memory-limit-bytes",
  ...[
    "audit-log",
    "audit-log-read-prefixes",
    "auto-join",
    "backup-dir",
    "backup-url",
    "backup-interval",
    "backup-keep",
    "backup-continuous",
    "backup-compression",
    "backup-recipients",
    "backup-recipients-file",
    "auth-root-password-file",
    "discard-v2-keys",
    "enable-console",
    "force-new-cluster-beside-others",
    "leader-priority",
    "prefix-quotas",
  ],
];
/** Flags that set no field: the first five are read by name, the others have no effect. */
const WITHOUT_SETTING = [
  ...["auto-compaction-retention", "auto-compaction-mode", "logger", "config-file", "version"],
  ...["backend-bbolt-freelist-type", "discovery-fallback", "v2-deprecation"],
];

const ADDITIVE = ETCD_FLAGS.filter(({ repeat }) => repeat !== "last").map(({ name }) => `\`--${name}\``);

describe("the table of flags", () => {
  test("has each of etcd's flags once, and its own", () => {
    const names = ETCD_FLAGS.map((flag) => flag.name);
    expect(new Set(names).size).toBe(names.length);
    expect(ETCD_FLAGS.filter((flag) => flag.group === "Ignored")).toHaveLength(15);
    expect(names.filter((name) => !OWN.includes(name))).toHaveLength(113 + 15);
  });

  test("has a setting for every flag that has an effect, and different flags set different fields", () => {
    const rows = ETCD_FLAGS.filter((flag) => flag.group !== "Ignored");
    const without = rows.filter(({ setting }) => setting === undefined).map(({ name }) => name);
    expect(without.sort()).toEqual([...WITHOUT_SETTING].sort());
    const settings = rows.flatMap(({ setting }) => setting ?? []);
    expect(new Set(settings).size).toBe(settings.length);
  });

  test("has the defaults of the configuration", () => {
    const config = defaultConfig();
    for (const flag of ETCD_FLAGS) applyFlag(config, flag, flag.default);
    expect(config).toEqual(defaultConfig());
  });

  test("applies every setting to the configuration", () => {
    for (const flag of ETCD_FLAGS.filter(({ setting }) => setting !== undefined)) {
      const config = defaultConfig();
      applyFlag(config, flag, otherValue(flag));
      expect(config, flag.name).not.toEqual(defaultConfig());
    }
  });
});

function otherValue({ name, type, default: fallback, values }: EtcdFlag): FlagValue {
  if (name === "feature-gates") return "AllAlpha=true";
  if (name === "log-level") return "error";
  if (type === "bool") return fallback !== true;
  if (type === "enum") return values?.find((value) => value !== fallback) ?? "";
  if (Array.isArray(fallback)) return ["other"];
  return typeof fallback === "number" ? fallback + 1e9 : "other";
}

test("a setting may be both a flag and a variable only if the values are the same", () => {
  const parse = (value: string) => parseArguments(["--data-dir=/data"], { ETCD_DATA_DIR: value }, "");
  expect(parse("/data")).toMatchObject({ kind: "config", config: { dataDir: "/data" } });
  expect(parse("/other").kind).toBe("fatal");
});

test("a flag that etcd 3.8 will reject causes a warning", () => {
  const parsed = parseArguments(["--max-snapshots=10"], {}, "");
  const notices = parsed.kind === "print" ? [] : parsed.notices;
  const warning = "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.";
  expect(notices.map(({ message }) => message)).toContain(warning);
});

test("passwords are never logged", () => {
  const env = {
    ETCD_ROOT_PASSWORD: "secret",
    ETCD_DISCOVERY_PASSWORD: "secret",
    ETCD_DISCOVERY_USER: "u:secret",
    ETCD_USER: "root:secret",
    ETCD_LOGIN: "secret",
  };
  const parsed = parseArguments([], env, "");
  const fields = JSON.stringify(parsed.kind === "print" ? "" : parsed.notices);
  expect(fields).toContain("ETCD_ROOT_PASSWORD=***");
  expect(fields).toContain('"u:***"');
  expect(fields).not.toContain("secret");
  const args = [
    "--name",
    "a",
    "--discovery-password=secret",
    "-discovery-password",
    "secret",
    "--discovery-user=u:secret",
    "--backup-url=s3://k:se/cret@b/p",
  ];
  expect(withoutPasswords(args).join(" ")).toBe(
    "--name a --discovery-password=*** -discovery-password *** --discovery-user=u:*** --backup-url=s3://k:***@b/p",
  );
});

describe("docs/configuration.md", () => {
  test("is made from the table (npx vitest run src/cli/etcd/flags.test.ts -u)", async () => {
    await expect(documentation()).toMatchFileSnapshot("../../../docs/configuration.md");
  });
});

function documentation(): string {
  const groups = [...new Set(ETCD_FLAGS.map(({ group }) => group))].filter((group) => group !== "Ignored");
  const sections = groups.map((group) => {
    const rows = ETCD_FLAGS.filter((flag) => flag.group === group).map(row);
    return `## ${group}\n\n| flag | default | what it does |\n|---|---|---|\n${rows.join("")}`;
  });
  return `${INTRODUCTION}\n${sections.join("\n")}`;
}

function row(flag: EtcdFlag): string {
  const text = Array.isArray(flag.default) ? flag.default.join(",") : formatValue(flag, flag.default);
  const key = fileKeyOf(flag);
  const inFile = key === flag.name ? "" : key === "" ? " No key in `--config-file`." : ` (\`${key}\`)`;
  const help = flag.help.replaceAll("|", "\\|");
  return `| \`--${flag.name}\` | ${text === "" ? "" : `\`${text}\``} | ${help}${inFile} |\n`;
}

const EXAMPLE = ETCD_FLAGS.find(({ name }) => name === "snapshot-count") as EtcdFlag;
const INTRODUCTION = `# Configuration of \`etcd\`

The flags have the same names and meanings as in etcd 3.7. [Changing a setting](cluster-operations.md#changing-a-setting) shows how to set one with
\`etcdutl setup\` or Helm.

- **Flags**: Write \`--name value\` or \`--name=value\`. Boolean flags need the \`=\`, as in \`--pre-vote=false\`. Durations look like \`100ms\`, \`5s\` or
  \`1h30m\`. Commas separate the entries of a list.
- **Repeated flags**: The last value counts, as in etcd. Only the values of these flags add up: ${ADDITIVE.join(", ")}.
- **Environment**: Each flag has a variable, such as \`${envName("ETCD", EXAMPLE)}\` for \`--${EXAMPLE.name}\`. If both are set, they must have the same value.
- **File**: With \`--config-file FILE\`, etcd's other flags and variables are ignored. The file is YAML or JSON. A flag's key in the file is its name,
  unless the tables below give another key in parentheses. Write durations with a unit, URLs as one string with commas, and other lists as YAML lists.
- **Overrides**: A variable such as \`ETCD_OVERRIDE_SNAPSHOT_COUNT\` takes precedence over all of these, and an empty one restores the default. [Adopted members](migrating-from-etcd.md#which-settings-win) have them.
- **[Settings that etcd lacks](differences.md#additions)** are never dropped. Their flags and variables also work beside \`--config-file\`, which must not
  contradict them. An empty value is an error, whereas an empty variable of etcd's is ignored. \`none\` turns off a path, and clears the earlier entries of a list.
  In the file, only \`prefix-quotas\` and \`client-limits\` may be \`[]\`.
  Such a key is also an error if it is nested or spelt like its variable. So is a typo or another ending, such as \`_PATH\`, in the key or variable of the root password or of the backups' recipients.
`;
