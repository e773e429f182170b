// Completes the partial settings that an embedding application passes into a full configuration, and rejects
// unknown names and wrong types. The values themselves are validated in a later step (config-check.ts).

import { isIP } from "node:net";
import { nearestName } from "#base";
import type { EtcdSettings } from "#config";
import {
  ConfigError,
  defaultConfig,
  type EtcdConfig,
  featureEnabled,
  isRow,
  parseMemberUrl,
  type Rows,
  SETTINGS,
} from "#config";
import { advertisedPeerUrls } from "./default-host.js";

/**
 * Fills in the defaults. If `initialCluster` is omitted, it lists only this member, with its advertised peer
 * URLs.
 * @throws ConfigError for a setting that does not exist or has the wrong type, which JavaScript callers can
 *   pass
 */
export function completeConfig(settings: EtcdSettings): EtcdConfig {
  const config = defaultConfig();
  fill(config as unknown as Record<string, unknown>, settings, "");
  if (settings.initialAdvertisePeerUrls === undefined) {
    config.initialAdvertisePeerUrls = advertisedPeerUrls(config, settings.initialCluster);
  }
  if (settings.initialCluster === undefined) {
    config.initialCluster = config.initialAdvertisePeerUrls.map((url) => `${config.name}=${url}`).join(",");
  }
  return config;
}

const ROWS = Object.values<Rows>(SETTINGS).flatMap((rows) => Object.entries(rows));

/**
 * Counts and sizes for which 0 selects the default, as it does on the command line, because a real 0 would
 * not work. Durations are not included: 0 ms is taken literally.
 */
const ZERO_IS_DEFAULT: ReadonlySet<string> = new Set(
  ROWS.filter(([, row]) => isRow(row) && row[1] !== "duration" && row[4]?.zero !== undefined).map(
    ([name]) => name,
  ),
);

/** Options of `Etcd.start` that callers tend to put among the settings by mistake. */
const OPTIONS = ["memory", "logger", "onFatal", "signal"];

function fill(config: Record<string, unknown>, settings: object, section: string): void {
  for (const [name, value] of Object.entries(settings)) {
    if (!(name in config)) {
      throw new ConfigError(`unknown setting ${JSON.stringify(section + name)}; ${advice(name, config)}`);
    }
    if (value === undefined || (value === 0 && ZERO_IS_DEFAULT.has(name))) continue;
    const initial = config[name];
    if (kindOf(value) !== kindOf(initial)) {
      throw new ConfigError(`${section}${name} must be ${kindOf(initial)}, not ${kindOf(value)}`);
    }
    // `featureGates` starts out empty, so its keys cannot be checked here. config-check.ts checks them.
    const isSection = kindOf(initial) === "an object" && Object.keys(initial as object).length > 0;
    if (isSection) fill(initial as Record<string, unknown>, value, `${name}.`);
    else config[name] = value;
  }
}

/**
 * Maps the camel-cased flag name of a nested setting to its path, e.g. `certFile` to `clientTls.certFile`.
 */
const IN_SECTIONS: ReadonlyMap<string, string> = new Map(
  ROWS.flatMap(([section, rows]) =>
    Object.entries(isRow(rows) ? {} : rows).flatMap(([name, row]) =>
      isRow(row) ? [[inCamelCase(row[0]), `${section}.${name}`] as const] : [],
    ),
  ),
);

function inCamelCase(flag: string): string {
  return flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

function advice(name: string, config: object): string {
  const isOption = OPTIONS.includes(name);
  const meant = isOption ? undefined : (IN_SECTIONS.get(name) ?? nearestName(name, Object.keys(config)));
  return meant === undefined
    ? "memory, logger and onFatal are options, the second argument"
    : `did you mean ${JSON.stringify(meant)}?`;
}

function kindOf(value: unknown): string {
  if (Array.isArray(value)) return "an array";
  if (value === null) return "null";
  if (Number.isNaN(value)) return "NaN";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

/**
 * Returns the source address for connections to peers if the feature gate SetMemberLocalAddr is enabled: the
 * first advertised IP address that is neither loopback nor a wildcard. Undefined lets the kernel choose.
 */
export function localAddressOf(
  config: Pick<EtcdConfig, "featureGates" | "initialAdvertisePeerUrls">,
): string | undefined {
  if (!featureEnabled(config, "SetMemberLocalAddr")) return undefined;
  const hosts = config.initialAdvertisePeerUrls.map((url) => parseMemberUrl(url).host);
  return hosts.find((host) => isIP(host) !== 0 && !/^(127\.|0\.0\.0\.0$|::1?$)/.test(host));
}
