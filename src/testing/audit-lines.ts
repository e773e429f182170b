// Decodes audit lines for tests, as docs/audit-log.md tells readers to.

export type AuditLine = Readonly<Record<string, unknown>>;

export function parseLines(text: string): AuditLine[] {
  if (text !== "" && !text.endsWith("\n")) throw new Error("the last audit line is incomplete");
  return text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as AuditLine);
}

export function unescaped(text: unknown): Buffer {
  const parts = String(text).split(/\\x([0-9a-f]{2})/);
  return Buffer.concat(parts.map((part, i) => Buffer.from(part, i % 2 === 0 ? "utf8" : "hex")));
}

/** Fragments of keys and names that would break or forge a line if they were not escaped. */
export const HOSTILE: readonly Buffer[] = [
  ...[
    "\n",
    "\r",
    '"',
    "\\",
    "\\x41",
    '"}\n{"user":"root',
    "\0",
    "\x1b[2J",
    "\u2028",
    "\u202e",
    "é",
    "鍵",
    "😀",
    "a",
  ].map((text) => Buffer.from(text)),
  ...["ff", "c0af", "eda080", "e2", "f4908080"].map((hex) => Buffer.from(hex, "hex")),
];
