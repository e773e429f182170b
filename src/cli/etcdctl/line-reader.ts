// Reads standard input or a file on demand, either line by line or to its end. A line keeps its original
// bytes (base/raw-text.ts), so it can contain binary keys. Lines in UTF-16, as Windows saves them, are decoded.

import { rawText, utf16Text } from "#base";

const LF = 0x0a;
const CR = 0x0d;
/** A UTF-16 byte order mark starts with 0xfe or 0xff. */
const MARK_MIN = 0xfe;

export class LineReader {
  private readonly input: AsyncIterator<Uint8Array>;
  private buffered: Buffer = Buffer.alloc(0);
  private isAtStart = true;
  private ended = false;

  /**
   * @param readByte reads one byte of the same input without reading ahead. It returns an empty array at the
   *   end, and undefined if the byte has to come from `input` instead.
   */
  constructor(
    input: AsyncIterable<Uint8Array>,
    private readByte?: () => Uint8Array | undefined,
  ) {
    this.input = input[Symbol.asyncIterator]();
  }

  /**
   * Returns the next line without its terminator, or undefined at the end. An unterminated last line is left
   * for `rest`.
   */
  async line(): Promise<string | undefined> {
    if (this.isAtStart) await this.decodeUtf16();
    for (;;) {
      const line = this.cutLine(LF);
      if (line !== undefined) return line;
      // Input without any line feed may use carriage returns, as classic Mac OS did.
      if (!(await this.more())) return this.cutLine(CR);
    }
  }

  /**
   * Returns the next line, even if it is unterminated. It avoids reading ahead, so that the remaining input
   * is left for the next command of a script.
   */
  async lineOrRest(): Promise<string> {
    while (!this.ended && !this.buffered.includes(LF)) {
      const byte = this.readByte?.();
      if (byte === undefined) break;
      this.ended = byte.length === 0;
      this.buffered = Buffer.concat([this.buffered, byte]);
    }
    return (await this.line()) ?? rawText(await this.rest());
  }

  async rest(): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    do {
      parts.push(this.buffered);
      this.buffered = Buffer.alloc(0);
    } while (await this.more());
    return Buffer.concat(parts);
  }

  private cutLine(end: number): string | undefined {
    const at = this.buffered.indexOf(end);
    if (at < 0) return undefined;
    const line = rawText(this.buffered.subarray(0, at));
    this.buffered = this.buffered.subarray(at + 1);
    return line;
  }

  private async decodeUtf16(): Promise<void> {
    this.isAtStart = false;
    if (this.buffered.length === 0) await this.more();
    // Wait for a second byte only after the start of a byte order mark. An interactive user may have typed an
    // empty line, which is a single byte, and be waiting for a response.
    if (this.buffered.length === 1 && this.buffered[0] >= MARK_MIN) await this.more();
    if (utf16Text(this.buffered) === undefined) return;
    this.buffered = Buffer.from(utf16Text(await this.rest()) ?? "");
  }

  private async more(): Promise<boolean> {
    if (this.ended) return false;
    this.readByte = undefined; // `input` reads ahead, so single bytes can no longer be read.
    const { done, value } = await this.input.next();
    if (done === true) {
      this.ended = true;
      return false;
    }
    this.buffered = Buffer.concat([this.buffered, value]);
    return true;
  }
}
