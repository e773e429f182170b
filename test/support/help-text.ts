// Our tools describe their commands and flags in their own words. A comparison with the Go tools' help
// therefore covers everything else: the layout, the usage lines, and the names, types and defaults.

/** Removes the descriptions from the help or usage text in a tool's output. Other output is unchanged. */
export function withoutDescriptions(output: string): string {
  const start = output.search(/^Usage:$/m);
  if (start < 0) return output;
  const before = output.startsWith("Error: ") ? output.slice(0, start) : "";
  const usage = output
    .slice(start)
    .replace(/^( {2}(?:-\w,| {3}) --[\w-]+(?: \w+)?) {3}.*?( \(default [^)]*\))?$/gm, "$1$2")
    .replace(/^.*[Cc]ommands:?\n(?: {2}.*\n)+/gm, (list) => list.replace(/^( {2}\S+) .*/gm, "$1"))
    .replace(/^.*("\S.* \[command\] --help").*$/m, "$1");
  return before + usage;
}
