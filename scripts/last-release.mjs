// Names the last two releases, from which the suites upgrade. `build` is what their members report.

export const LAST_RELEASE = { commit: "4c2e4226", version: "0.9.0", build: "0.9.0+4c2e4226cf" };
export const RELEASE_BEFORE = { commit: "091711aa", version: "0.8.0", build: "0.8.0+091711aaa2" };
