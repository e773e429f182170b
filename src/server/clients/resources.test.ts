import { expect, test } from "vitest";
import { SILENT } from "#base";
import { defaultConfig } from "#config";
import { MemoryGauge } from "#fairness";
import { ManualClock } from "#testing";
import { SHORTAGE_LOG_INTERVAL_MS } from "../limits.js";
import { ClientResources } from "./resources.js";

test("a leak is logged once a minute, and hides no other client's", () => {
  const clock = new ManualClock();
  const clients: unknown[] = [];
  const warn = (_: string, fields: Record<string, unknown>): void => void clients.push(fields["client"]);
  const logger = Object.assign(Object.create(SILENT), { warn });
  const resources = new ClientResources(new MemoryGauge(), { clock, config: defaultConfig(), logger });
  const reject = (user: string): void =>
    void resources.report(resources.newConsumer(user, "local"), "watchers", "memory");
  for (let i = 0; i < 1000; i++, clock.advance(10)) reject("a");
  reject("b");
  expect(clients).toEqual(["user=a", "user=b"]);
  clock.advance(SHORTAGE_LOG_INTERVAL_MS);
  reject("a");
  expect(clients).toEqual(["user=a", "user=b", "user=a"]);
});
