// Parses and edits a PEM file without losing any of it. People keep private keys, chains, DH parameters and
// comments in the same file as a certificate, so an edit replaces individual blocks and copies everything
// else. The only other change is to the encoding: UTF-16 becomes UTF-8 and a byte order mark is dropped,
// because Go reads neither. Strings in this file hold one byte per character (Latin-1).

import { X509Certificate } from "node:crypto";
import { pemFault, tidyPem, utf16Text } from "#base";

/** A block with its indentation and its line ending. */
const BLOCK = /[ \t]*-----BEGIN ([A-Z0-9 ]+)-----(?:(?!-----BEGIN )[\s\S])*?-----END \1-----[ \t]*\r?\n?/g;
const UTF8_BOM = /^\xef\xbb\xbf/;

export interface Block {
  readonly label: string;
  readonly text: string;
  /** Set if the block is a certificate that could be parsed. */
  readonly certificate: X509Certificate | undefined;
}

export class PemFile {
  readonly text: string;
  readonly blocks: readonly Block[];
  private readonly lineEnding: string;

  constructor(content: Uint8Array) {
    const decoded = utf16Text(content);
    const bytes = decoded === undefined ? Buffer.from(content) : Buffer.from(decoded);
    this.text = bytes.toString("latin1").replace(UTF8_BOM, "");
    this.lineEnding = this.text.includes("\r\n") ? "\r\n" : "\n";
    this.blocks = [...this.text.matchAll(BLOCK)].map(([text, label]) => ({
      label,
      text,
      certificate: isCertificate(label) ? parseCertificate(text) : undefined,
    }));
  }

  get certificates(): X509Certificate[] {
    return this.blocks.flatMap(({ certificate }) => certificate ?? []);
  }

  /** The certificates of members and clients, as opposed to those of CAs. */
  get leaves(): X509Certificate[] {
    return this.certificates.filter((one) => !one.ca);
  }

  /** The private keys, each formatted as OpenSSL reads it. */
  get privateKeys(): string[] {
    return this.blocks.filter(isPrivateKey).map(({ text }) => tidy(text));
  }

  /** Describes what is malformed in the file. Undefined if all of it was understood. */
  get defect(): string | undefined {
    if (/-----(BEGIN|END) /.test(this.text.replace(BLOCK, "")))
      return "it contains an incomplete PEM block, so it may have been truncated";
    if (this.blocks.some(({ label, certificate }) => isCertificate(label) && certificate === undefined))
      return "it contains a certificate that cannot be parsed";
    return this.blocks.length === 0 ? pemFault(Buffer.from(this.text, "latin1")) : undefined;
  }

  /**
   * Returns the text of the file with some blocks changed.
   * @param replace returns the PEM to put in a block's place, "" to remove the block, or undefined to keep it
   * @param appended PEM to add at the end
   */
  edit(replace: (block: Block) => string | undefined, appended = ""): string {
    let index = 0;
    const edited = this.text.replace(BLOCK, (text, _label, offset: number) => {
      const replacement = replace(this.blocks[index++]);
      return replacement === undefined ? text : this.linesAfter(this.text.slice(0, offset), replacement);
    });
    return appended === "" ? edited : edited + this.linesAfter(edited, appended);
  }

  /** Formats `pem` with the file's line ending, so that it starts on a new line when it follows `before`. */
  private linesAfter(before: string, pem: string): string {
    const isAtLineStart = before === "" || before.endsWith("\n");
    return `${isAtLineStart ? "" : "\n"}${pem}`.replaceAll("\n", this.lineEnding);
  }
}

export function isPrivateKey({ label }: Block): boolean {
  return label.endsWith("PRIVATE KEY");
}

function isCertificate(label: string): boolean {
  return label.endsWith("CERTIFICATE");
}

function parseCertificate(block: string): X509Certificate | undefined {
  try {
    return new X509Certificate(tidy(block));
  } catch {
    return undefined; // `defect` reports it.
  }
}

function tidy(block: string): string {
  return `${tidyPem(Buffer.from(block, "latin1")).toString("latin1").trim()}\n`;
}
