import { describe, expect, test } from "vitest";
import { LimitedLog, utf8 } from "#base";
import { ZapShapedLogger } from "./logger.js";

function capture(format: "json" | "console", level: "debug" | "info" = "info") {
  const lines: string[] = [];
  return { lines, logger: new ZapShapedLogger(level, format, { write: (line) => lines.push(line) }) };
}

describe("logger", () => {
  test("writes etcd's keys, and values as etcd prints them", () => {
    const { lines, logger } = capture("json");
    logger.info("ready to serve client requests", {
      "local-member-id": 0xc99f47c981929d21n,
      error: new Error("boom"),
      key: utf8("a\xff"),
      urls: ["http://127.0.0.1:2379"],
    });
    const entry = JSON.parse(lines[0]);
    expect(entry.ts).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/);
    expect(entry.caller).toMatch(/^logging\/logger\.test\.ts:\d+$/);
    delete entry.ts;
    delete entry.caller;
    expect(entry).toEqual({
      level: "info",
      msg: "ready to serve client requests",
      "local-member-id": "c99f47c981929d21",
      error: "boom",
      key: "a\\xc3\\xbf",
      urls: ["http://127.0.0.1:2379"],
    });
    expect(lines[0].endsWith("\n")).toBe(true);
  });

  test("a rate-limited line names its caller", () => {
    const { lines, logger } = capture("json");
    new LimitedLog(logger, { now: () => 0 }).warn("again", () => ({}));
    expect(JSON.parse(lines[0]).caller).toMatch(/^logging\/logger\.test\.ts:\d+$/);
  });

  test("a field named like a part of an error stays a field", () => {
    const { lines, logger } = capture("json");
    logger.fatal("unexpected error", { error: new Error("boom"), stack: "Error: boom\n    at there" });
    expect(JSON.parse(lines[0])).toMatchObject({ error: "boom", stack: "Error: boom\n    at there" });
  });

  test("truncates long values, which clients may control", () => {
    const { lines, logger } = capture("json");
    logger.warn("invalid authentication was requested", { user: "u".repeat(1_000_000) });
    expect(lines[0].length).toBeLessThan(5000);
    expect(lines[0]).toContain("uu... (1000000 characters)");
  });

  test("writes the console format with tabs", () => {
    const { lines, logger } = capture("console");
    logger.warn("slow", { took: "1s", urls: ["a,b", "c"] });
    logger.fatal("gone");
    expect(lines[0]).toMatch(/^\S+Z\twarn\tlogging\/logger\.test\.ts:\d+\tslow\t\{/);
    expect(lines[0].split("\t")[4]).toBe('{"took": "1s", "urls": ["a,b", "c"]}\n');
    expect(lines[1]).toMatch(/^\S+Z\tfatal\tlogging\/logger\.test\.ts:\d+\tgone\n$/);
  });

  test("drops lines below the log level", () => {
    const { lines, logger } = capture("json");
    logger.debug("quiet");
    expect(lines).toEqual([]);
    expect(logger.isEnabled("debug")).toBe(false);
    expect(logger.isEnabled("error")).toBe(true);
  });
});
