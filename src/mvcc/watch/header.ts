// Encodes the ResponseHeader of watch responses. This runs once per response, and consecutive responses often
// have the same revision, so the last encoded header is cached.

import { WireWriter } from "#base";

export class WatchHeader {
  private clusterId = 0n;
  private memberId = 0n;
  private raftTerm = 0;
  private readonly bytes = new WireWriter(64);
  /** The revision that is encoded in `bytes`. */
  private revision = -1;

  /** Sets everything but the revision. */
  set(clusterId: bigint, memberId: bigint, raftTerm: number): void {
    this.clusterId = clusterId;
    this.memberId = memberId;
    this.raftTerm = raftTerm;
    this.revision = -1;
  }

  size(revision: number): number {
    this.encode(revision);
    return this.bytes.length;
  }

  /** Appends WatchResponse.header. */
  write(out: WireWriter, revision: number): void {
    this.encode(revision);
    out.rawRange(this.bytes.buf, 0, this.bytes.length);
  }

  private encode(revision: number): void {
    if (this.revision === revision) return;
    const { bytes } = this;
    bytes.reset();
    bytes.byte(0x0a);
    bytes.byte(0); // A placeholder for the length. A header has at most 44 bytes.
    bytes.bigintField(0x08, this.clusterId);
    bytes.bigintField(0x10, this.memberId);
    bytes.int64Field(0x18, revision);
    bytes.int64Field(0x20, this.raftTerm);
    bytes.buf[1] = bytes.length - 2;
    this.revision = revision;
  }
}
