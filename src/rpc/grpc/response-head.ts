// Parses the headers or trailers of a response into the fields that a client needs, and derives the call's
// status from them. The result is cached with the header block, as for requests.

import { ErrRequestMemory, StatusCode } from "#proto";
import { FieldKind, type HeaderField } from "../http2/header-field.js";
import type { HeaderBlock } from "../http2/hpack-decoder.js";
import { CallStatus } from "./call-status.js";
import { CODES_OF_HTTP, decodeStatusMessage } from "./grpc-status.js";

export class ResponseHead {
  /** The value of :status, or 0 in trailers. */
  httpStatus = 0;
  contentType = "";
  encoding = "";
  contentLength = -1;
  /** The value of grpc-status, or -1 if it is absent. */
  grpcStatus = -1;
  grpcMessage = "";
  malformed: string | undefined = undefined;

  constructor(block: HeaderBlock) {
    let fieldsBegun = false;
    for (const field of block.fields) {
      const pseudo = field.name.startsWith(":");
      if (!field.valid || (pseudo && fieldsBegun)) this.malformed = `field ${JSON.stringify(field.name)}`;
      else this.parseField(field);
      fieldsBegun ||= !pseudo;
    }
    if (block.oversize) this.malformed = "the header list is too large";
  }

  /** Returns the status in the trailers. Without grpc-status, it is derived from the HTTP status. */
  status(): CallStatus {
    if (this.grpcStatus >= 0) {
      const message = decodeStatusMessage(this.grpcMessage);
      const isUnprocessed = message === ErrRequestMemory.message;
      return new CallStatus(this.grpcStatus as StatusCode, message, isUnprocessed);
    }
    return this.httpFailure() ?? new CallStatus(StatusCode.Internal, "no grpc-status in the trailers");
  }

  /** Returns an error status if the response does not come from a gRPC server. */
  httpFailure(): CallStatus | undefined {
    if (this.httpStatus === 200 && this.contentType.startsWith("application/grpc")) return undefined;
    if (this.httpStatus === 0) return undefined;
    const code = CODES_OF_HTTP[this.httpStatus] ?? StatusCode.Unknown;
    const text = `unexpected HTTP status code received from server: ${this.httpStatus}`;
    return new CallStatus(
      code,
      `${text}; transport: received unexpected content-type ${JSON.stringify(this.contentType)}`,
    );
  }

  private parseField(field: HeaderField): void {
    switch (field.kind) {
      case FieldKind.Status:
        if (!/^[1-9][0-9]{2}$/.test(field.value) || this.httpStatus !== 0) this.malformed = ":status";
        this.httpStatus = Number(field.value);
        break;
      case FieldKind.ConnectionSpecific:
        this.malformed = `connection-specific field ${field.name}`;
        break;
      case FieldKind.ContentType:
        this.contentType = field.value;
        break;
      case FieldKind.ContentLength:
        this.contentLength = /^[0-9]{1,15}$/.test(field.value) ? Number(field.value) : -1;
        break;
      case FieldKind.GrpcEncoding:
        this.encoding = field.value;
        break;
      case FieldKind.GrpcStatus:
        this.grpcStatus = statusNumber(field.value);
        break;
      case FieldKind.GrpcMessage:
        this.grpcMessage = field.value;
        break;
      default:
        if (field.name.startsWith(":")) this.malformed = `pseudo-header field ${field.name}`;
    }
  }
}

/** Codes that gRPC does not define become Unknown. */
function statusNumber(value: string): number {
  const code = /^[0-9]{1,2}$/.test(value) ? Number(value) : StatusCode.Unknown;
  return code <= StatusCode.Unauthenticated ? code : StatusCode.Unknown;
}
