// Sends the requests of json-requests.txt to the JSON gateways of two servers, and compares every response.
// The comparison ignores what cannot be equal: IDs, times, sizes, tokens and the order of leases.

import { readFileSync } from "node:fs";
import { request } from "node:http";
import { describe, expect, test } from "vitest";
import { until } from "#testing";
import { have, newMember, referenceRelease, type TargetName } from "../../support/index.js";

interface Step {
  readonly line: string;
  readonly method: string;
  readonly path: string;
  readonly body: string | undefined;
  readonly user: string | undefined;
  /** For a response that never ends, the number of lines to read. */
  readonly openLines: number | undefined;
}

interface Answer {
  readonly status: number;
  readonly type: string | undefined;
  readonly lines: unknown[];
}

/** The time after which a missing response fails the test. */
const RESPONSE_TIMEOUT_MS = 30_000;
/**
 * How long a request that should get no response at all (`open 0`) is left open. No event could end that
 * wait.
 */
const NO_RESPONSE_MS = 2_500;

const steps: Step[] = readFileSync(new URL("json-requests.txt", import.meta.url), "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"))
  .filter((line) => !line.startsWith("3.7: ") || referenceRelease() === "3.7")
  .map((line) => {
    const [, open, user, method = "POST", path, body] =
      /^(?:3\.7: )?(?:open (\d+): )?(?:(\w+)> )?(?:([A-Z]+) )?(\S+)(?: (.*))?$/.exec(line) ?? [];
    const openLines = open === undefined ? undefined : Number(open);
    return { line, method, path, body: body?.replaceAll("⏎", "\n"), user, openLines };
  });

class Side {
  private readonly tokens = new Map<string, string>();

  constructor(private readonly endpoint: string) {}

  async ask(step: Step): Promise<Answer> {
    const { method, path, body, user, openLines } = step;
    const headers: Record<string, string> =
      user === undefined ? {} : { authorization: this.tokens.get(user) ?? "no token" };
    const { status, type, text } = await this.send({ method, path, headers }, body, openLines);
    if (openLines === 0 && /\/(lock|campaign)$/.test(path)) await this.awaitCleanup(body);
    const lines = text.split("\n").filter((line) => line !== "");
    const values = lines.map(parse);
    if (path === "/v3/auth/authenticate" && status === 200) {
      this.tokens.set(JSON.parse(body ?? "").name, (values[0] as { token: string }).token);
    }
    return { status, type, lines: values.map(comparable) };
  }

  /** The server deletes the key of a cancelled Lock or Campaign, which must not race with the next step. */
  private awaitCleanup(request = ""): Promise<void> {
    const options = { method: "POST", path: "/v3/lease/timetolive", headers: {} };
    const body = JSON.stringify({ ID: JSON.parse(request).lease, keys: true });
    return until(async () => {
      const { keys = [] } = JSON.parse((await this.send(options, body, undefined)).text);
      const name = atob(JSON.parse(request).name);
      return !keys.some((key: string) => atob(key).startsWith(`${name}/`));
    });
  }

  private send(
    options: { method: string; path: string; headers: Record<string, string> },
    body: string | undefined,
    openLines: number | undefined,
  ): Promise<{ status: number; type: string | undefined; text: string }> {
    const [host, port] = this.endpoint.split(":");
    return new Promise((resolve, reject) => {
      let [status, type, text] = [0, undefined as string | undefined, ""];
      const settle = (): void => {
        clearTimeout(timer);
        resolve({ status, type, text });
        sent.destroy();
      };
      const fail = (): void => {
        reject(new Error(`incomplete response from ${this.endpoint} to ${options.path} ${body}: ${text}`));
        sent.destroy();
      };
      const timer =
        openLines === 0 ? setTimeout(settle, NO_RESPONSE_MS) : setTimeout(fail, RESPONSE_TIMEOUT_MS);
      const sent = request({ ...options, host, port, agent: false }, (response) => {
        status = response.statusCode ?? 0;
        type = response.headers["content-type"];
        response.setEncoding("utf8").on("data", (chunk: string) => {
          text += chunk;
          if (openLines !== undefined && text.split("\n").length > openLines) settle();
        });
        response.on("end", settle);
      });
      sent.on("error", (error) => (sent.destroyed ? settle() : reject(error)));
      sent.end(body);
    });
  }
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return line;
  }
}

/** Each server says in words of its own what is wrong with a text that is no message. */
function isUnreadable({ status, lines }: Answer): boolean {
  const { code, message } = (lines[0] ?? {}) as { code?: number; message?: string };
  return status === 400 && code === 3 && message?.startsWith("etcdserver: ") === false;
}

/** Members whose value is a server's own. */
const OWN =
  /^(cluster_id|member_id|raft_term|raftTerm|dbSize|dbSizeInUse|dbSizeQuota|storageVersion|downgradeInfo|leader|raftIndex|raftAppliedIndex|version|hash|hash_revision|token|blob|remaining_bytes|TTL|etcdserver|etcdcluster|storage|build)$/;

function comparable(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(comparable).sort((a, b) => (text(a) < text(b) ? -1 : 1));
  // Go's parser has a space or a narrow one after "proto:", as its build decides.
  if (typeof value === "string")
    return value.replaceAll("\u00a0", " ").replace(/^\d{17,}$|127\.0\.0\.1:\d+/, "#");
  if (typeof value !== "object" || value === null) return value;
  const kept = Object.entries(value).filter(([name]) => !OWN.test(name));
  return Object.fromEntries(kept.map(([name, inner]) => [name, comparable(inner)]));
}

function text(value: unknown): string {
  return JSON.stringify(value);
}

const SIDES = (process.env.DIFF_SIDES ?? "reference,process").split(",") as TargetName[];

describe.runIf(have("reference"))("the JSON gateway", () => {
  test("responds as the reference does", async () => {
    const members = SIDES.map((name) => newMember(name));
    try {
      await Promise.all(members.map((member) => member.start()));
      const [left, right] = members.map((member) => new Side(member.endpoint));
      const differences: unknown[] = [];
      for (const step of steps) {
        const [expected, actual] = await Promise.all([left.ask(step), right.ask(step)]);
        if (isUnreadable(expected) && isUnreadable(actual)) continue;
        if (text(actual) !== text(expected)) differences.push({ line: step.line, expected, actual });
      }
      expect(differences.map((d) => JSON.stringify(d))).toEqual([]);
    } finally {
      await Promise.all(members.map((member) => member.destroy()));
    }
  });
});
