// The trial module applies the committed entries of a running member to a private copy of its data with our
// state machine, and compares the two. It is the engine of `etcdctl trial`. Start reading at DESIGN.md.

export { connectTo } from "./connect.js";
export { TrialError } from "./ports.js";
export type { Report, Verdict } from "./report.js";
export { progressText, reportText } from "./report-text.js";
export { Trial } from "./trial.js";
export { Workspace } from "./workspace.js";
