// Names the last two releases, from which the suites upgrade. `build` is what their members report.

export const LAST_RELEASE = { commit: "562d413f", version: "0.10.0", build: "0.10.0+562d413ff8" };
export const RELEASE_BEFORE = { commit: "4c2e4226", version: "0.9.0", build: "0.9.0+4c2e4226cf" };
