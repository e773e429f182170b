// Keeps a member from starting on the data of etcd 3.4 or 3.5 while that data contains keys of the v2 API.
// This server cannot serve those keys and would lose them, so the operator has to agree with
// --discard-v2-keys.

import { Membership } from "#cluster";
import { ConfigError, dataDirOf } from "#config";
import type { Snapshot } from "#proto";
import type { WalContents } from "#storage";
import { findV2Keys, mayServeV2, v2KeysProblem } from "../v2-keys.js";
import type { MemberFiles } from "./open-files.js";

/** @throws ConfigError if there are such keys, unless --discard-v2-keys is set */
export function checkNoV2Keys(
  { backend, clock, config, logger }: MemberFiles,
  { snapshot, contents }: { readonly snapshot: Snapshot | undefined; readonly contents: WalContents },
): void {
  if (!mayServeV2(Membership.load(backend).version)) return;
  const keys = findV2Keys(snapshot?.data, contents.entries, clock.wallTime());
  if (keys.length === 0) return;
  if (config.discardV2Keys !== true) throw new ConfigError(v2KeysProblem(dataDirOf(config), keys));
  logger.warn("discarding the keys of the v2 API", { count: keys.length });
}
