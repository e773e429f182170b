// Names the last release, from which the suites upgrade. `build` is what its members report.

export const LAST_RELEASE = { commit: "091711aa", version: "0.8.0", build: "0.8.0+091711aaa2" };
