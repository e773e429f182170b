// What the process of one year is told by the run.mjs that starts it.

import { LAYOUTS } from "../adoption/layouts.mjs";

/**
 * `title` names the layout of a cluster that is adopted. Any other is installed by `etcdutl setup`.
 * @type {{ seed: number, count: number, script?: string[], supplies: import("./supplies.mjs").Supplies, work: string,
 *   logFile: string, title?: string, former?: Record<string, string>, goesBack?: boolean }}
 */
export const INPUT = JSON.parse(process.argv[2]);

/** @type {import("../adoption/layouts.mjs").Layout} */
export const LAYOUT = LAYOUTS[INPUT.title] ?? { scheme: "https", ports: [2379, 2380], hasPatroni: true };
export const HAS_TLS = LAYOUT.scheme === "https";
