// The text module formats values for people: sizes, durations and the words of shell commands. It uses
// nothing of Node, so the tools and the web console share it.

export { shellWord } from "./shell.js";
export { duration, size } from "./units.js";
