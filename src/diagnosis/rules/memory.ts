// The rules by which `etcdctl doctor` and the web console detect that a member's memory is full, or that keys are
// about to fill it.

import { figureOf } from "../facts.js";
import { percent } from "../texts.js";
import { perMember, type Rules } from "./rule.js";

/** Fractions of the memory that the limit leaves for keys. */
const KEYS_WARNING = 0.8;
const KEYS_CRITICAL = 1;
/** The levels at which a member rejects work, by their value in the metric. The one below is part of any heavy load. */
const LEVELS: Readonly<Record<number, "full" | "critical">> = { 2: "full", 3: "critical" };

export const MEMORY_RULES = {
  EtcdKeysFillMemory: perMember((member) => {
    const share = figureOf(member, "etcd_server_memory_keys_ratio") ?? 0;
    if (share < KEYS_WARNING) return undefined;
    return { params: { share: percent(share) }, severity: share < KEYS_CRITICAL ? "warning" : "critical" };
  }),
  EtcdMemoryPressure: perMember((member) => {
    const level = LEVELS[figureOf(member, "etcd_server_memory_pressure_level") ?? 0];
    if (level === undefined) return undefined;
    return { params: { level }, severity: level === "full" ? "warning" : "critical" };
  }),
} satisfies Rules;
