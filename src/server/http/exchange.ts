// The types that all HTTP routes share, and helpers for sending a response or a plain-text error.

import type { IncomingMessage, ServerResponse } from "node:http";

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly url: URL;
}

export interface Route {
  /** A path; one that ends in "/" matches everything below it. */
  readonly path: string;
  /** The only allowed HTTP method. If it is unset, the route checks the method itself. */
  readonly method?: "GET" | "PUT";
  readonly readsBody?: true;
  readonly serve: (exchange: Exchange) => Promise<void> | void;
}

export const TEXT = "text/plain; charset=utf-8";

export function respond(
  response: ServerResponse,
  status: number,
  contentType: string,
  body: string | Buffer,
): void {
  response.statusCode = status;
  response.setHeader("Content-Type", contentType);
  response.end(body);
}

/** Responds with a plain-text error, marked so that a browser does not interpret it. */
export function respondWithError(response: ServerResponse, status: number, text: string): void {
  response.setHeader("X-Content-Type-Options", "nosniff");
  respond(response, status, TEXT, `${text}\n`);
}
