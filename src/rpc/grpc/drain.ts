// Stops a server's connection gracefully (RFC 9113 §6.8). It begins with a GOAWAY that excludes no stream, followed
// by a PING. When the PING is acknowledged, all streams that the client opened before it saw the GOAWAY have
// arrived. A second GOAWAY then excludes any further ones.

import { BUDGETS } from "../budgets.js";
import type { Http2Connection } from "../http2/connection.js";
import { sweeps } from "../http2/connection-group.js";
import { writeGoaway, writePing } from "../http2/frame-writer.js";
import { ErrorCode, STREAM_ID_MAX } from "../http2/protocol.js";

const PING = Buffer.from("drain...", "latin1");
const REASON = "graceful_stop";

export class Drain {
  phase: "none" | "announced" | "final" = "none";
  /** The highest stream ID that is still served. */
  limit: number = STREAM_ID_MAX;
  private announcedAt = 0;

  constructor(private readonly connection: Http2Connection) {}

  start(): void {
    const { connection } = this;
    if (this.phase !== "none" || connection.stopped) return;
    this.phase = "announced";
    this.announcedAt = connection.group.second;
    writeGoaway(connection.out, STREAM_ID_MAX, ErrorCode.NoError, REASON);
    writePing(connection.out, false, PING, 0);
    connection.touch();
  }

  onPingAck(buf: Buffer, start: number, lastStreamId: number): void {
    if (this.phase === "announced" && PING.compare(buf, start, start + 8) === 0) this.finish(lastStreamId);
  }

  onSweep(second: number, lastStreamId: number): void {
    if (this.phase === "announced" && second - this.announcedAt > sweeps(BUDGETS.drainPingMs))
      this.finish(lastStreamId);
  }

  private finish(lastStreamId: number): void {
    const { connection } = this;
    this.phase = "final";
    this.limit = lastStreamId;
    if (connection.openStreams === 0) return connection.shutdown(ErrorCode.NoError, REASON);
    writeGoaway(connection.out, lastStreamId, ErrorCode.NoError, REASON);
    connection.touch();
  }
}
