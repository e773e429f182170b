// Quotes the words of the commands that we print for an operator to paste into bash or zsh. A word may be a
// key that another user has chosen, so it must neither run anything nor hide anything on the screen.

/** zsh expands a word that starts with "=". */
const PLAIN = /^(?!=)[\w%+,./:=@-]+$/;

/**
 * Quotes a word if it needs it. A word with invisible characters or invalid UTF-8 is written as `$'...'`, in
 * printable ASCII. No shell can pass a zero byte.
 */
export function shellWord(word: string | Uint8Array): string {
  const bytes = typeof word === "string" ? new TextEncoder().encode(word) : word;
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  if (PLAIN.test(text)) return text;
  // This regular expression is slow to compile, so it is not a module-level constant.
  if (!/[\p{C}\p{Zl}\p{Zp}\ufffd]|(?! )\p{Zs}/u.test(text)) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${Array.from(bytes, escaped).join("")}'`;
}

function escaped(byte: number): string {
  const character = String.fromCharCode(byte);
  return /[^ -~]|['\\!]/.test(character) ? `\\x${byte.toString(16).padStart(2, "0")}` : character;
}
