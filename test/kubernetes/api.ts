// A minimal client of the Kubernetes API server, with the credentials of a kubeconfig file.

import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { parse } from "yaml";

const TIMEOUT_MS = 10_000;

export class Api {
  private readonly agent: Agent;
  private readonly server: string;

  /** @param server a URL that replaces the one in the file */
  constructor(kubeconfig: string, server?: string) {
    const { clusters, users } = parse(readFileSync(kubeconfig, "utf8"));
    const fields = { ...clusters[0].cluster, ...users[0].user };
    const [ca, cert, key] = ["certificate-authority", "client-certificate", "client-key"].map((name) =>
      Buffer.from(fields[`${name}-data`], "base64"),
    );
    this.agent = new Agent({ ca, cert, key, keepAlive: true });
    this.server = server ?? fields.server;
  }

  /** Resolves to the response's JSON, or to its text if it is not JSON. Rejects unless the status is 2xx. */
  async call<T>(method: string, path: string, body?: object): Promise<T> {
    const headers = {
      "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
    };
    const options = { agent: this.agent, method, headers, signal: AbortSignal.timeout(TIMEOUT_MS) };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.server + path, options, resolve)
        .on("error", reject)
        .end(JSON.stringify(body));
    });
    const text = Buffer.concat(await response.toArray()).toString();
    if (response.statusCode! >= 300) throw new Error(`${method} ${path}: ${response.statusCode} ${text}`);
    return response.headers["content-type"] === "application/json" ? JSON.parse(text) : (text as T);
  }
}
